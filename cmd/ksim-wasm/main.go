//go:build js

// Command ksim-wasm is ksim compiled for the browser. It runs in a web worker (internal/ui/site/workers/worker.js), and
// passes the requests and replies of package engine as JSON.
package main

import (
	"encoding/json"
	"syscall/js"

	_ "ksim/internal/host/memory/tuned" // tunes the garbage collector
	"ksim/internal/ui/engine"
)

func main() {
	const queueSize = 1024 // A heuristic: more keystrokes than anyone types while the engine is busy.
	requests := make(chan engine.Request, queueSize)
	js.Global().Set("onmessage", js.FuncOf(func(_ js.Value, args []js.Value) any {
		var request engine.Request
		if err := json.Unmarshal([]byte(args[0].Get("data").String()), &request); err != nil {
			postReply(engine.Reply{Error: err.Error()})
			return nil
		}
		select {
		case requests <- request:
		default: // A callback must not block, so the request is dropped if the queue is full.
			postReply(engine.Reply{Error: "the engine is busy, and has dropped some input"})
		}
		return nil
	}))
	engine.Serve(requests, postReply)
}

func postReply(reply engine.Reply) {
	text, err := json.Marshal(reply)
	if err != nil {
		panic(err) // A reply contains only values that JSON can encode.
	}
	js.Global().Call("postMessage", string(text))
}
