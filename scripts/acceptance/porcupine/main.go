// Command porcupine checks each key of a history.csv with Porcupine and prints a JSON object that maps
// the key to whether it is linearizable. It is the independent reference for scripts/acceptance/histories.
package main

import (
	"encoding/csv"
	"encoding/json"
	"log"
	"math"
	"os"
	"strconv"

	"github.com/anishathalye/porcupine"
)

type request struct {
	isWrite bool
	value   string
}

var register = porcupine.Model{
	Init: func() any { return "" },
	Step: func(state, input, _ any) (bool, any) {
		op := input.(request)
		return op.isWrite || op.value == state, op.value
	},
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func main() {
	if len(os.Args) != 2 {
		log.Fatal("usage: porcupine history.csv")
	}
	histories := map[string][]porcupine.Operation{}
	verdicts := map[string]bool{}
	for _, row := range must(csv.NewReader(must(os.Open(os.Args[1]))).ReadAll())[1:] {
		op, key, outcome := request{row[1] == "write", row[3]}, row[2], row[6]
		verdicts[key] = true
		start, end := must(strconv.ParseInt(row[4], 10, 64)), int64(math.MaxInt64)
		if outcome == "ok" {
			end = must(strconv.ParseInt(row[5], 10, 64))
		} else if outcome == "fail" || !op.isWrite {
			continue
		}
		histories[key] = append(histories[key], porcupine.Operation{Input: op, Call: start, Return: end})
	}
	for key, history := range histories {
		verdicts[key] = porcupine.CheckOperations(register, history)
	}
	must(os.Stdout.Write(must(json.Marshal(verdicts))))
}
