package client_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/ringkv/ringkv/client"
)

// connect returns the client that the examples use.
func connect() *client.Client {
	c, err := client.New(address)
	if err != nil {
		log.Fatal(err)
	}
	return c
}

func Example() {
	ctx := context.Background()
	c, err := client.New(address)
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()
	if _, err := c.Put(ctx, "greeting", []byte("hello")); err != nil {
		log.Fatal(err)
	}
	item, err := c.Get(ctx, "greeting")
	if err != nil {
		log.Fatal(err)
	}
	fmt.Printf("%s\n", item.Value)
	// Output: hello
}

// Read the password from a mounted Secret, so that it can be rotated while the program runs.
func ExampleOptions_credentials() {
	c, err := client.NewWithOptions(client.Options{
		Addresses: []string{"demo:8080"},
		Credentials: func(context.Context) (user, password string, err error) {
			b, err := os.ReadFile("/secrets/demo/password")
			return "default", strings.TrimSpace(string(b)), err
		},
	})
	if err != nil {
		panic(err)
	}
	defer c.Close()
}

func ExampleClient_Get() {
	c := connect()
	defer c.Close()
	_, err := c.Get(context.Background(), "nothing")
	fmt.Println(errors.Is(err, client.ErrNotFound))
	// Output: true
}

// Use IfVersion for compare-and-swap, so that concurrent updates are not lost.
func ExampleClient_Put_ifVersion() {
	ctx, c := context.Background(), connect()
	defer c.Close()
	first, err := c.Put(ctx, "settings", []byte("a=1"), client.IfAbsent())
	if err != nil {
		log.Fatal(err)
	}
	second, err := c.Put(ctx, "settings", []byte("a=2"), client.IfVersion(first))
	if err != nil {
		log.Fatal(err)
	}
	_, err = c.Put(ctx, "settings", []byte("a=3"), client.IfVersion(first))
	var condition *client.ConditionError
	fmt.Println(errors.As(err, &condition) && condition.CurrentVersion == second)
	// Output: true
}

func ExampleClient_Put_ttl() {
	ctx, c := context.Background(), connect()
	defer c.Close()
	if _, err := c.Put(ctx, "session", []byte("x"), client.TTL(time.Hour)); err != nil {
		log.Fatal(err)
	}
	item, err := c.Get(ctx, "session")
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(time.Until(item.Expires) > 59*time.Minute)
	// Output: true
}

func ExampleClient_Delete() {
	ctx, c := context.Background(), connect()
	defer c.Close()
	version, err := c.Put(ctx, "lock", []byte("mine"))
	if err != nil {
		log.Fatal(err)
	}
	deleted, err := c.Delete(ctx, "lock", client.IfVersion(version))
	fmt.Println(deleted, err)
	// Output: true <nil>
}

func ExampleClient_Increment() {
	ctx, c := context.Background(), connect()
	defer c.Close()
	for range 2 {
		sum, err := c.Increment(ctx, "visits", 5)
		fmt.Println(sum, err)
	}
	// Output:
	// 5 <nil>
	// 10 <nil>
}

// After a crash, an application can safely repeat a write by using the same idempotency key.
func ExampleClient_Increment_idempotencyKey() {
	ctx, c := context.Background(), connect()
	defer c.Close()
	for range 2 {
		left, err := c.Increment(ctx, "stock", -1, client.IdempotencyKey("order-17"))
		if err != nil {
			log.Fatal(err)
		}
		fmt.Println(left)
	}
	// Output:
	// -1
	// -1
}

func ExampleClient_PutElements() {
	ctx, c := context.Background(), connect()
	defer c.Close()
	cart := []client.Element{{Name: "apple", Value: []byte("3")}, {Name: "pear", Value: []byte("1")}}
	if _, err := c.PutElements(ctx, "cart", client.Hash, cart, client.TTL(time.Hour)); err != nil {
		log.Fatal(err)
	}
	sum, err := c.IncrementField(ctx, "cart", "apple", 2)
	fmt.Println(sum, err)
	for e, err := range c.AllElements(ctx, "cart") {
		if err != nil {
			log.Fatal(err)
		}
		fmt.Printf("%s %s\n", e.Name, e.Value)
	}
	_, err = c.Get(ctx, "cart")
	fmt.Println(errors.Is(err, client.ErrWrongType))
	// Unordered output:
	// 5 <nil>
	// apple 5
	// pear 1
	// true
}

// Pop a job from a queue. If the connection breaks, the retry returns the same job.
func ExampleClient_TakeElements() {
	ctx, c := context.Background(), connect()
	defer c.Close()
	jobs := []client.Element{{Value: []byte("first")}, {Value: []byte("second")}}
	if _, err := c.PutElements(ctx, "jobs", client.List, jobs); err != nil {
		log.Fatal(err)
	}
	taken, err := c.TakeElements(ctx, "jobs", 0, 1)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Printf("%s, %d left\n", taken.Elements[0].Value, taken.Length)
	// Output: first, 1 left
}

// Get the three members with the highest scores.
func ExampleClient_GetElements() {
	ctx, c := context.Background(), connect()
	defer c.Close()
	players := []client.Element{{Name: "ann", Score: 9}, {Name: "bob", Score: 2.5}, {Name: "cy", Score: 7}, {Name: "di", Score: 1}}
	if _, err := c.PutElements(ctx, "board", client.SortedSet, players); err != nil {
		log.Fatal(err)
	}
	if _, err := c.IncrementScore(ctx, "board", "di", 20); err != nil {
		log.Fatal(err)
	}
	best, err := c.GetElements(ctx, "board", -3, 0)
	if err != nil {
		log.Fatal(err)
	}
	for _, e := range best.Elements {
		fmt.Println(e.Name, e.Score)
	}
	// Output:
	// cy 7
	// ann 9
	// di 21
}

func ExampleClient_Batch() {
	ctx, c := context.Background(), connect()
	defer c.Close()
	results, err := c.Batch(ctx, client.PutOp("apple", []byte("red")), client.GetOp("apple"), client.IncrementOp("apple", 1))
	if err != nil {
		log.Fatal(err)
	}
	fmt.Printf("%s, %t\n", results[1].Item.Value, errors.Is(results[2].Err, client.ErrNotAnInteger))
	// Output: red, true
}

// Transfer an amount atomically. The shared {hash tag} keeps both keys in one partition.
func ExampleClient_Atomic() {
	ctx, c := context.Background(), connect()
	defer c.Close()
	if _, err := c.Put(ctx, "{bank}alice", []byte("100")); err != nil {
		log.Fatal(err)
	}
	results, err := c.Atomic(ctx, client.IncrementOp("{bank}alice", -30), client.IncrementOp("{bank}bob", 30))
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(results[0].Sum, results[1].Sum)
	// Output: 70 30
}

func ExampleClient_Scan() {
	ctx, c := context.Background(), connect()
	defer c.Close()
	for _, key := range []string{"user/1", "user/2"} {
		if _, err := c.Put(ctx, key, []byte("x")); err != nil {
			log.Fatal(err)
		}
	}
	var keys []string
	for item, err := range c.Scan(ctx, "user/") {
		if err != nil {
			log.Fatal(err)
		}
		keys = append(keys, item.Key)
	}
	slices.Sort(keys)
	fmt.Println(keys)
	// Output: [user/1 user/2]
}

func ExampleClient_Dump() {
	ctx, c := context.Background(), connect()
	defer c.Close()
	if _, err := c.Put(ctx, "dump/1", []byte("one")); err != nil {
		log.Fatal(err)
	}
	for item, err := range c.Dump(ctx, "dump/") {
		if err != nil {
			log.Fatal(err)
		}
		fmt.Printf("%s=%s\n", item.Key, item.Value)
	}
	// Output: dump/1=one
}

// Start from a known version, so that no later change is missed.
func ExampleClient_Watch() {
	ctx, c := context.Background(), connect()
	defer c.Close()
	version, err := c.Put(ctx, "watched", []byte("1"))
	if err != nil {
		log.Fatal(err)
	}
	if _, err := c.Put(ctx, "watched", []byte("2")); err != nil {
		log.Fatal(err)
	}
	for change, err := range c.Watch(ctx, "watched", client.AfterVersion(version)) {
		if err != nil {
			log.Fatal(err)
		}
		fmt.Printf("%s\n", change.Item.Value)
		break
	}
	// Output: 2
}

func ExampleClient_WatchPrefix() {
	ctx, c := context.Background(), connect()
	defer c.Close()
	stop := make(chan struct{})
	go func() { // a concurrent writer
		for {
			select {
			case <-stop:
				return
			default:
				_, _ = c.Put(ctx, "jobs/1", []byte("build"))
			}
		}
	}()
	defer close(stop)
	for change, err := range c.WatchPrefix(ctx, "jobs/") {
		if err != nil {
			log.Fatal(err)
		}
		fmt.Printf("%s=%s\n", change.Item.Key, change.Item.Value)
		break
	}
	// Output: jobs/1=build
}

func ExampleClient_Size() {
	ctx, c := context.Background(), connect()
	defer c.Close()
	if _, err := c.Put(ctx, "counted", nil); err != nil {
		log.Fatal(err)
	}
	n, err := c.Size(ctx)
	fmt.Println(n > 0, err)
	// Output: true <nil>
}

func ExampleClient_Cluster() {
	c := connect()
	defer c.Close()
	r, err := c.Cluster(context.Background())
	fmt.Println(len(r.GetMembers()), len(r.GetPartitions()), err)
	// Output: 1 8 <nil>
}

// Keep a job queue in its own database, sharing the client's connections.
func ExampleClient_Database() {
	ctx := context.Background()
	c := connect()
	defer c.Close()
	jobs := c.Database(1)
	if _, err := jobs.Put(ctx, "next-job", []byte("42")); err != nil {
		log.Fatal(err)
	}
	_, err := c.Get(ctx, "next-job")
	fmt.Println("in database 0:", err)
	item, err := jobs.Get(ctx, "next-job")
	fmt.Printf("in database 1: %s %v\n", item.Value, err)
	// Output:
	// in database 0: there is no such key
	// in database 1: 42 <nil>
}
