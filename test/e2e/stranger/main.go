// Command stranger tries every command and route of package probe on the given addresses, from inside Kubernetes.
//
//	stranger 'ROUTE...' ADDRESS...
//
// It prints a JSON object with a probe.Result for each address.
package main

import (
	"context"
	"encoding/json"
	"log"
	"net"
	"os"
	"strings"

	"github.com/ringkv/ringkv/test/exposure/probe"
)

func main() {
	stranger := probe.Stranger{Dial: new(net.Dialer).DialContext, Routes: strings.Fields(os.Args[1])}
	results := map[string]probe.Result{}
	for _, address := range os.Args[2:] {
		result, err := stranger.Try(context.Background(), address)
		if err != nil {
			log.Fatalf("%s: %v", address, err)
		}
		results[address] = result
	}
	if err := json.NewEncoder(os.Stdout).Encode(results); err != nil {
		log.Fatal(err)
	}
}
