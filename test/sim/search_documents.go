package sim

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"

	"github.com/ringkv/ringkv/internal/respclient"
)

// documentKey is a key of the search workload.
type documentKey struct {
	database int
	name     string
}

func (k documentKey) selection() []string { return []string{"SELECT", strconv.Itoa(k.database)} }

// document is the model of a hash or a JSON document. The zero value is a key that does not exist.
type document struct {
	content
	isJSON bool
	vector [2]int
	// The times at which the key and its field color expire, in Unix milliseconds, or 0.
	expiresAt, colorExpiresAt int64
}

// content is the part of a document that clients read back. An empty Color is a missing field.
type content struct {
	ID    int    `json:"id"`
	Color string `json:"color,omitempty"`
	N     int    `json:"n"`
	Body  string `json:"body"`
}

var (
	colors = []string{"red", "green", "blue"}
	// No word is a stop word, or has the stem of another.
	vocabulary = []string{"oak", "elm", "fir", "ash", "yew"}
)

func randomDocument(random *rand.Rand, id int, isJSON bool) document {
	words := make([]string, 1+random.IntN(5))
	for i := range words {
		words[i] = vocabulary[random.IntN(len(vocabulary))]
	}
	return document{
		content: content{ID: id, Color: colors[random.IntN(len(colors))], N: random.IntN(20), Body: strings.Join(words, " ")},
		isJSON:  isJSON, vector: [2]int{random.IntN(8), random.IntN(8)},
	}
}

func (d document) exists() bool { return d.ID != 0 }

func (d document) expires() bool { return d.expiresAt != 0 || d.colorExpiresAt != 0 }

// appearances returns what a read may see of the document, if its clock is between two times.
func (d document) appearances(low, high int64) (all []document) {
	if d.expiresAt != 0 && d.expiresAt <= high {
		if all = append(all, document{}); d.expiresAt < low {
			return all
		}
	}
	if d.colorExpiresAt != 0 && d.colorExpiresAt <= high {
		rest := d
		rest.Color = ""
		if all = append(all, rest); d.colorExpiresAt < low {
			return all
		}
	}
	return append(all, d)
}

func vectorBytes(vector [2]int) string {
	var b []byte
	for _, x := range vector {
		b = binary.LittleEndian.AppendUint32(b, math.Float32bits(float32(x)))
	}
	return string(b)
}

// edit is a part of a write: its commands, and what they make of each key.
type edit struct {
	commands [][]string // each after a SELECT
	keys     []documentKey
	results  []document
}

func (e *edit) run(name string, k documentKey, rest ...string) {
	e.commands = append(e.commands, k.selection(), append([]string{name, k.name}, rest...))
}

func (e *edit) expect(k documentKey, d document) {
	e.keys, e.results = append(e.keys, k), append(e.results, d)
}

// replace has the same result whether or not old has expired.
func (e *edit) replace(k documentKey, old, d document) {
	if old.expires() || old.exists() && old.isJSON != d.isJSON {
		e.run("DEL", k)
	}
	if d.isJSON {
		e.run("JSON.SET", k, "$", fmt.Sprintf(`{"id":%d,"color":%q,"n":%d,"body":%q,"v":[%d,%d]}`,
			d.ID, d.Color, d.N, d.Body, d.vector[0], d.vector[1]))
	} else {
		e.run("HSET", k, "id", strconv.Itoa(d.ID), "color", d.Color, "n", strconv.Itoa(d.N), "body", d.Body, "v", vectorBytes(d.vector))
	}
	e.expect(k, d)
}

// update changes a part of a document that exists and does not expire. fresh has the new values, and soon is a time to expire at.
func (e *edit) update(random *rand.Rand, k documentKey, d, fresh document, soon int64) {
	switch choice := random.IntN(6); {
	case choice == 0:
		d.expiresAt = soon
		e.run("PEXPIREAT", k, strconv.FormatInt(soon, 10))
	case choice == 1 && !d.isJSON:
		d.colorExpiresAt = soon
		e.run("HPEXPIREAT", k, strconv.FormatInt(soon, 10), "FIELDS", "1", "color")
	case choice == 2 && d.isJSON:
		d.Color = ""
		e.run("JSON.DEL", k, "$.color")
	case choice == 2:
		d.Color = ""
		e.run("HDEL", k, "color")
	case choice == 3 && d.isJSON:
		d.N++
		e.run("JSON.NUMINCRBY", k, "$.n", "1")
	case choice == 3: // no indexed field changes
		d.ID = fresh.ID
		e.run("HSET", k, "id", strconv.Itoa(d.ID))
	case d.isJSON:
		d.ID, d.Color, d.Body = fresh.ID, fresh.Color, fresh.Body
		e.run("JSON.MERGE", k, "$", fmt.Sprintf(`{"id":%d,"color":%q,"body":%q}`, d.ID, d.Color, d.Body))
	default:
		d.ID, d.N, d.Body = fresh.ID, fresh.N, fresh.Body
		e.run("HSET", k, "id", strconv.Itoa(d.ID), "n", strconv.Itoa(d.N), "body", d.Body)
	}
	e.expect(k, d)
}

func (e *edit) rename(from, to documentKey, d document) {
	e.run("RENAME", from, to.name)
	e.expect(from, document{})
	e.expect(to, d)
}

// pipeline returns the edit as a plain command, a transaction or a script.
func (e *edit) pipeline(random *rand.Rand) [][]string {
	switch choice, isSingle := random.IntN(6), len(e.commands) == 2; {
	case choice == 0 || choice <= 2 && !isSingle:
		words := []string{"EVAL", batchScript, "0"}
		for _, line := range e.commands {
			words = append(append(words, strconv.Itoa(len(line))), line...)
		}
		return [][]string{words}
	case isSingle:
		return e.commands
	}
	return slices.Concat([][]string{{"MULTI"}}, e.commands, [][]string{{"EXEC"}})
}

var contentFields = []string{"id", "color", "n", "body"}

// readPipeline reads a key of either type without an index.
func readPipeline(k documentKey) [][]string {
	return [][]string{k.selection(), {"MULTI"}, append([]string{"HMGET", k.name}, contentFields...), {"JSON.GET", k.name}, {"EXEC"}}
}

// parseRead decodes the last reply to readPipeline.
func parseRead(reply *respclient.Reply) (c content, err error) {
	hash, text := reply.Elements[0], reply.Elements[1]
	if text.Kind == respclient.Bulk && !text.Null {
		err = json.Unmarshal(text.Text, &c)
		return c, err
	}
	for i, field := range hash.Elements {
		c.set(contentFields[i], string(field.Text))
	}
	return c, nil
}

func (c *content) set(field, value string) {
	switch number, _ := strconv.Atoi(value); field { // a missing number is 0
	case "id":
		c.ID = number
	case "color":
		c.Color = value
	case "n":
		c.N = number
	case "body":
		c.Body = value
	}
}
