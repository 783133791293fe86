// Command prober tries every command and route of package probe on the given addresses, from inside Kubernetes.
//
//	prober 'ROUTE...' ADDRESS...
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
	prober := probe.Client{Dial: new(net.Dialer).DialContext, Routes: strings.Fields(os.Args[1])}
	results := map[string]probe.Result{}
	for _, address := range os.Args[2:] {
		result, err := prober.Try(context.Background(), address)
		if err != nil {
			log.Fatalf("%s: %v", address, err)
		}
		results[address] = result
	}
	if err := json.NewEncoder(os.Stdout).Encode(results); err != nil {
		log.Fatal(err)
	}
}
