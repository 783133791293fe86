package client_test

import (
	"context"
	"fmt"
	"log"

	"github.com/ringkv/ringkv/client"
)

type Bike struct {
	Kind  string    `json:"kind"`
	Price int       `json:"price"`
	Shape []float32 `json:"shape,omitempty"`
}

func ExampleClient_PutDocument() {
	ctx := context.Background()
	c := connect()
	defer c.Close()
	version, err := c.PutDocument(ctx, "offer", "$", Bike{Kind: "city", Price: 650, Shape: []float32{1, 0}})
	if err != nil {
		log.Fatal(err)
	}
	if _, err := c.MergeDocument(ctx, "offer", "$", map[string]any{"price": 600}, client.IfVersion(version)); err != nil {
		log.Fatal(err)
	}
	fmt.Println(c.DeleteDocument(ctx, "offer", "$.shape"))
	var bike Bike
	_, err = c.GetDocument(ctx, "offer", "$", &bike)
	fmt.Println(bike, err)
	// Output:
	// 1 <nil>
	// {city 600 []} <nil>
}

// bikeShop returns a client for a database with three bikes and an index of them.
func bikeShop(ctx context.Context) *client.Client {
	c := connect().Database(7)
	for i, bike := range []Bike{{"city", 650, []float32{1, 0}}, {"road", 1900, []float32{0, 1}}, {"city", 850, []float32{1, 2}}} {
		if _, err := c.PutDocument(ctx, fmt.Sprint("bike:", i), "$", bike); err != nil {
			log.Fatal(err)
		}
	}
	err := c.CreateIndex(ctx, "bikes", client.Index{Prefixes: []string{"bike:"}, Fields: []client.Field{
		{Name: "kind", Type: client.TagField},
		{Name: "price", Type: client.NumericField},
		{Name: "shape", Type: client.VectorField, Dimensions: 2, Metric: "l2"},
	}})
	if err != nil {
		log.Fatal(err)
	}
	return c
}

func ExampleClient_Search() {
	ctx := context.Background()
	c := bikeShop(ctx)
	defer c.Close()
	hits, total, err := c.Search(ctx, "bikes", client.Search{
		Query:      "@price:[0 $most]=>[KNN 5 @shape $like AS distance]",
		Parameters: client.Parameters{"most": 1000, "like": []float32{1, 1.5}},
	})
	fmt.Println(total, err)
	for _, hit := range hits {
		var bike Bike
		if err := hit.Decode(&bike); err != nil {
			log.Fatal(err)
		}
		fmt.Println(hit.Key, bike.Price, hit.Distances["distance"])
	}
	// Output:
	// 2 <nil>
	// bike:2 850 0.25
	// bike:0 650 2.25
}

func ExampleClient_Aggregate() {
	ctx := context.Background()
	c := bikeShop(ctx)
	defer c.Close()
	var rows []struct {
		Kind    string
		Average float64
	}
	err := c.Aggregate(ctx, "bikes", client.Aggregation{Steps: []client.Step{
		client.GroupStep([]string{"kind"}, client.Reducer{Function: "avg", Field: "price", As: "average"}),
		client.SortStep(client.Order{Field: "average", Descending: true}),
	}}, &rows)
	fmt.Println(rows, err)
	// Output: [{road 1900} {city 750}] <nil>
}

func ExampleClient_GetIndex() {
	ctx := context.Background()
	c := bikeShop(ctx)
	defer c.Close()
	fmt.Println(c.ListIndexes(ctx))
	info, err := c.GetIndex(ctx, "bikes")
	fmt.Println(info.Keys, info.Prefixes, err)
	fmt.Println(c.DropIndex(ctx, "bikes"))
	// Output:
	// [bikes] <nil>
	// 3 [bike:] <nil>
	// true <nil>
}
