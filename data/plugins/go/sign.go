// Signs each request with a header that holds the SHA-256 of a key, the run and the body.
//
//	GOOS=wasip1 GOARCH=wasm go build -buildmode=c-shared -ldflags=-s -o sign.wasm
package main

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"unsafe"
)

type given struct {
	Settings struct{ Header, Key string }
	Run      struct{ ID string }
	Request  struct{ Body string }
}

var room, kept []byte

// Allocates the input buffer, which is valid until the next call.
//
//go:wasmexport alloc
func alloc(size uint32) unsafe.Pointer {
	room = make([]byte, size)
	return unsafe.Pointer(&room[0])
}

// Returns the result's address and length, packed into one integer.
//
//go:wasmexport request
func request(at unsafe.Pointer, size uint32) uint64 {
	var in given
	if err := json.Unmarshal(room[:size], &in); err != nil {
		return answer(map[string]any{"refuse": err.Error()})
	}
	if in.Settings.Key == "" {
		return answer(map[string]any{"refuse": "the plugin has no settings.key"})
	}
	sum := sha256.Sum256([]byte(in.Settings.Key + in.Run.ID + in.Request.Body))
	headers := map[string]string{in.Settings.Header: hex.EncodeToString(sum[:])}
	return answer(map[string]any{"request": map[string]any{"headers": headers}})
}

func answer(said any) uint64 {
	kept, _ = json.Marshal(said)
	return uint64(uintptr(unsafe.Pointer(&kept[0])))<<32 | uint64(len(kept))
}

func main() {}
