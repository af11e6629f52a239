// Command porcupine checks each key of a history.csv with Porcupine and prints a JSON object that maps
// the key to whether it is linearizable. It is the independent reference for the acceptance scripts.
//
// Given several files, it prints one object per line. The CPU time of the checks alone, in milliseconds,
// goes to standard error.
package main

import (
	"encoding/csv"
	"encoding/json"
	"fmt"
	"log"
	"math"
	"os"
	"strconv"
	"syscall"
	"time"

	"github.com/anishathalye/porcupine"
)

type request struct {
	op              string
	value, expected string
	isUnknown       bool
}

var register = porcupine.Model{
	Init: func() any { return "" },
	Step: func(state, input, _ any) (bool, any) {
		op := input.(request)
		if op.op == "cas" && op.expected != state {
			return op.isUnknown, state
		}
		return op.op != "read" || op.value == state, op.value
	},
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func cpuTime() time.Duration {
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
		log.Fatal(err)
	}
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

// read returns the operations on each key. The columns are in the documented order, with `expected` last.
func read(path string) map[string][]porcupine.Operation {
	file := must(os.Open(path))
	defer file.Close()
	histories := map[string][]porcupine.Operation{}
	for _, row := range must(csv.NewReader(file).ReadAll())[1:] {
		key, outcome := row[2], row[6]
		op := request{op: row[1], value: row[3], isUnknown: outcome == "unknown"}
		if op.op == "cas" {
			op.expected = row[7]
		}
		if _, found := histories[key]; !found {
			histories[key] = nil
		}
		start, end := must(strconv.ParseInt(row[4], 10, 64)), int64(math.MaxInt64)
		if outcome == "ok" {
			end = must(strconv.ParseInt(row[5], 10, 64))
		} else if outcome == "fail" || op.op == "read" {
			continue
		}
		histories[key] = append(histories[key], porcupine.Operation{Input: op, Call: start, Return: end})
	}
	return histories
}

func main() {
	if len(os.Args) < 2 {
		log.Fatal("usage: porcupine history.csv...")
	}
	var total time.Duration
	for _, path := range os.Args[1:] {
		histories, verdicts := read(path), map[string]bool{}
		started := cpuTime()
		for key, history := range histories {
			verdicts[key] = len(history) == 0 || porcupine.CheckOperations(register, history)
		}
		total += cpuTime() - started
		fmt.Println(string(must(json.Marshal(verdicts))))
	}
	fmt.Fprintln(os.Stderr, total.Seconds()*1000)
}
