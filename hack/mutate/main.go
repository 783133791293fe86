// Command mutate runs mutation tests. Each mutant is a named source change that violates an invariant. The command
// turns on one mutant at a time and runs the tests that should detect it. A surviving mutant indicates a missing test.
//
//	go run ./hack/mutate              # run all mutants
//	go run ./hack/mutate -run lease   # run those whose name matches
//	go run ./hack/mutate -list        # print them with their invariants and tests
//
// Source files are not modified: the changes are applied with the go command's -overlay flag.
package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"regexp"
	"slices"
	"time"
)

func main() {
	only := flag.String("run", "", "run only the mutants whose name matches this regular expression")
	list := flag.Bool("list", false, "print a table of all mutants instead of running them")
	flag.Parse()
	if *list {
		fmt.Print(table(mutants))
		return
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	if err := run(ctx, *only); err != nil {
		fmt.Fprintln(os.Stderr, "mutate:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, only string) error {
	pattern, err := regexp.Compile(only)
	if err != nil {
		return fmt.Errorf("-run: %w", err)
	}
	var selected []*mutant
	for i := range mutants {
		if pattern.MatchString(mutants[i].name) {
			selected = append(selected, &mutants[i])
		}
	}
	files, unswitched, err := switchedFiles(".", selected)
	if err != nil {
		return err
	}
	shared, err := newBuild(files)
	if err != nil {
		return err
	}
	defer shared.overlay.remove()
	var results []result
	survivors, start := 0, time.Now()
	for _, m := range selected {
		mutantStart := time.Now()
		var r result
		if slices.Contains(unswitched, m) {
			r, err = m.tryAlone(ctx)
		} else {
			r, err = m.try(ctx, shared)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", m.name, err)
		}
		results = append(results, r)
		fmt.Printf("%-40s %4.0f s  %s\n", m.name, time.Since(mutantStart).Seconds(), r)
		if r.killer == "" {
			survivors++
		}
	}
	fmt.Printf("%d mutants in %.0f s, %d survived\n", len(results), time.Since(start).Seconds(), survivors)
	switch {
	case len(results) == 0:
		return fmt.Errorf("no mutant's name matches %q", only)
	case survivors > 0:
		return fmt.Errorf("%d mutants survived: add tests that detect them", survivors)
	}
	return nil
}
