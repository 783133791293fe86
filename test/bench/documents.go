//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"strings"
)

const documentsGroup = "documents"

// The baselines of the group.
const (
	asString  = "the same text as a string"
	plainText = "its text"
)

// sampleDocument returns about 1 KiB of compact JSON. Its values are short, which makes it expensive to parse.
func sampleDocument() string {
	items := make([]string, 13)
	for i := range items {
		items[i] = fmt.Sprintf(`{"id":%d,"name":"item number %06[1]d","tags":["a","b"],"count":10,"sold":false}`, i)
	}
	return `{"items":[` + strings.Join(items, ",") + `]}`
}

// measureDocuments compares JSON.SET and JSON.GET with SET and GET, and with Kvrocks.
func measureDocuments(ctx context.Context, r *run) error {
	node, err := r.startRingkv(ctx, 1, 1, 0)
	if err != nil {
		return err
	}
	defer node.stop()
	kvrocks, err := r.startKvrocks(ctx)
	if err != nil {
		return err
	}
	defer kvrocks.stop()

	c, text := newSampleSet(documentsGroup), sampleDocument()
	documents, texts, theirs := keyRange{node, "doc:", keys}, keyRange{node, "str:", keys}, keyRange{kvrocks, "doc:", keys}
	setDocument, setString := typedCommand{"JSON.SET", elementWord, "$", text}, typedCommand{"SET", elementWord, text}
	if err := r.fillRange(ctx, documents, setDocument); err != nil {
		return err
	}
	used, err := infoField(ctx, node.addresses()[0], "memory", "used_memory")
	if err := errors.Join(err, r.fillRange(ctx, texts, setString), r.fillRange(ctx, theirs, setDocument)); err != nil {
		return err
	}
	const memoryWork = "Memory of a document with its key"
	c.record(ringkv, memoryWork, "B", used/keys)
	c.record(plainText, memoryWork, "B", float64(len(text)))
	c.addRow(r.results, comparison{Work: memoryWork, Unit: "B", Peer: plainText}, memoryWork)

	for _, command := range []struct{ onDocument, onString typedCommand }{
		{setDocument, setString},
		{typedCommand{"JSON.GET", elementWord, "$"}, typedCommand{"GET", elementWord}},
	} {
		for _, w := range trialLoads {
			err := r.compareEfficiency(ctx, c, command.onDocument[0]+" of 1 KiB, "+w.name,
				r.commandTrial(ringkv, documents, w, command.onDocument),
				r.commandTrial(asString, texts, w, command.onString),
				r.commandTrial(kvrocksUnsynced, theirs, w, command.onDocument))
			if err != nil {
				return err
			}
		}
	}
	return nil
}
