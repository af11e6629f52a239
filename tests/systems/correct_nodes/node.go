// A correct implementation of the lab in Go, for scripts/acceptance/correct-nodes.
package main

import (
	"bytes"
	"encoding/json"
	"log"
	"math/rand"
	"net/http"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"
)

type entry struct {
	Value   string `json:"value"`
	Version int    `json:"version"`
}

var (
	isLeader  = os.Getenv("ROLE") == "leader"
	followers = strings.Split(os.Getenv("FOLLOWERS"), ",")
	quorum    = int(number("WRITE_QUORUM"))
	client    = http.Client{Timeout: time.Duration(number("REPLICATION_TIMEOUT_S") * float64(time.Second))}
	store     = map[string]entry{}
	mutex     sync.Mutex
)

func number(variable string) float64 {
	value, err := strconv.ParseFloat(os.Getenv(variable), 64)
	if err != nil {
		log.Fatal(variable, ": ", err)
	}
	return value
}

func send(url string, body []byte, results chan<- bool) {
	low, high := number("MIN_DELAY_MS"), number("MAX_DELAY_MS")
	time.Sleep(time.Duration(low+rand.Float64()*(high-low)) * time.Millisecond)
	response, err := client.Post(url, "application/json", bytes.NewReader(body))
	if err == nil {
		response.Body.Close()
	}
	results <- err == nil && response.StatusCode == http.StatusOK
}

func replicate(path string, write entry) bool {
	body, _ := json.Marshal(write)
	results := make(chan bool, len(followers))
	for _, follower := range followers {
		go send(follower+path, body, results)
	}
	acks := 0
	for pending := len(followers); pending > 0 && acks < quorum; pending-- {
		if <-results {
			acks++
		}
	}
	return acks >= quorum
}

// apply stores a write unless a newer one is present. The leader assigns the version.
func apply(path string, write entry) entry {
	mutex.Lock()
	defer mutex.Unlock()
	if isLeader {
		write.Version = store[path].Version + 1
	}
	if write.Version > store[path].Version {
		store[path] = write
	}
	return write
}

func handle(w http.ResponseWriter, r *http.Request) {
	path := r.URL.EscapedPath()
	var write entry
	switch {
	case r.Method == http.MethodGet:
		mutex.Lock()
		stored, found := store[path]
		mutex.Unlock()
		if !found {
			w.WriteHeader(http.StatusNotFound)
		}
		json.NewEncoder(w).Encode(stored)
	case json.NewDecoder(r.Body).Decode(&write) != nil:
		w.WriteHeader(http.StatusBadRequest)
	case r.Method == http.MethodPost:
		apply(path, write)
	case !isLeader:
		w.WriteHeader(http.StatusForbidden)
	case !replicate(path, apply(path, write)):
		w.WriteHeader(http.StatusServiceUnavailable)
	}
}

func main() {
	if isLeader && quorum > len(followers) {
		log.Fatal("WRITE_QUORUM exceeds the number of followers")
	}
	log.Fatal(http.ListenAndServe(os.Getenv("LISTEN_ADDR"), http.HandlerFunc(handle)))
}
