package dumpfile

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// describe returns the line and name of each record.
func describe(file string) (found []string, err error) {
	err = Each(strings.NewReader(file), func(r *Record) (err error) {
		found = append(found, fmt.Sprintf("%d %s", r.Line, r.Name))
		if r.Type == Stream || r.Type == Library {
			_, err = r.Entry()
		}
		return err
	})
	return found, err
}

func TestEditedFilesAreRead(t *testing.T) {
	const a, b = `{"key":"a","value":"1"}`, `{"db":2,"key":"","type":"hash","elements":[{"name":"","value":""}]}`
	const stream = `{"key":"s","type":"stream","elements":[{"name":"%d-1","fields":[{"name":"f","value":"v"}]}],"continued":%t}` + "\n"
	for file, want := range map[string]string{
		"\n" + a + "\r\n  \n" + b + "\n\n":                                          `2 key a, 4 key "" of database 2`,
		"[\n  " + a + ",\n  " + b + "\n]\n":                                         `2 key a, 3 key "" of database 2`,
		"\r\n [" + a + "]\n\n[\n" + b + "]":                                         `2 key a, 5 key "" of database 2`,
		"\xef\xbb\xbf" + a:                                                          "1 key a",
		"{\n\"key\": \"a\",\n\"value\": \"\"\n}\n" + a:                              "1 key a, 5 key a",
		`{"key":"a","value":"","version":5.0} {"key":"b","value":"","version":"5"}`: "1 key a, 1 key b",
		fmt.Sprintf(stream+stream, 1, false, 2, true) + a:                           "1 key s, 3 key a",
		`{"key":"l","type":"list","elements":[` + strings.Repeat(`{"value":""},`, partElements) + `{"value":""}]}`: "1 key l, 1 key l",
	} {
		found, err := describe(file)
		require.NoError(t, err, "%.200s", file)
		require.Equal(t, want, strings.Join(found, ", "))
	}
}

func TestOtherSpellingsAreAccepted(t *testing.T) {
	for _, at := range []string{"2030-03-17 17:46:40Z", "2030-03-17T17:46:40.000+0000", "2030-03-17 18:46:40+01"} {
		file := fmt.Sprintf(`{"key":"z","type":"zset","length":1,"etag":"x","elements":[{"name":"a","score":1}],"expires":%q}
			{"key":"h","type":"hash","elements":[{"name":"f","value":"v","expires":%[1]q}],"expires":%[1]q}`, at)
		require.NoError(t, Each(strings.NewReader(file), func(r *Record) error {
			require.EqualValues(t, 1900000000, r.Expires.Unix())
			if r.Type != "sorted_set" {
				field, err := time.Parse(time.RFC3339Nano, r.Elements[0].Expires)
				require.NoError(t, err)
				require.True(t, field.Equal(r.Expires))
			}
			return nil
		}))
	}
}

func TestDumpThatIsCutInsideALineIsRejected(t *testing.T) {
	dump := strings.Repeat(`{"key":"a","type":"list","elements":[{"value":"1"}],"version":1}`+"\n", 2)
	for length := range len(dump) {
		if _, err := describe(dump[:length]); length == 0 || dump[length] != '\n' && dump[length-1] != '\n' {
			require.Error(t, err, "%q", dump[:length])
		}
	}
}

func TestMalformedFilesAreRejected(t *testing.T) {
	const a = `{"key":"a","value":"1"}` + "\n"
	for _, c := range [][2]string{
		{"", "the file is empty"},
		{" \n[]\n", "the file is empty"},
		{a + `{"key":"b","val`, "line 2 is not a dump record: the file is truncated"},
		{"[" + a, "the file is truncated"},
		{a + "]", "line 2 is not a dump record"},
		{a + "\nSET a 1", "line 3 is not a dump record"},
		{a + `{"key":"b","value":1}`, `line 2 is not a dump record: "value" cannot be a JSON number`},
		{"{\"key\":\"\xe4\",\"value\":\"\"}", "not valid UTF-8"},
		{a + `{"key":"z","type":"sorted_set","elements":[{"name":"a","score":null}]}`, `line 2, key z: element 1: "score" is missing`},
		{`{"key":"h","type":"hash","elements":[{"value":"Ann"}]}`, `line 1, key h: element 1: "name" is missing`},
		{`{"key":"h","type":"set","elements":[{"member":"a"}]}`, `unknown field "member"`},
		{`{"key":"h","type":"set"}`, `"elements" is missing`},
		{`{"key":"\u001b","value":"","expires":"soon"}`, `key \x1b: "expires" is "soon"`},
		{`{"key":"a","value":"1","ttl":60}`, `line 1 is not a dump record: unknown field "ttl"`},
		{`{"key":"a","value":"1","database":2}`, `unknown field "database"`},
		{"REDIS0011\xfa", "load it with kvctl import"},
		{"*1\r\n", "load it with kvctl import"},
		{`{"db":16,"key":"a","value":""}`, `"db" is 16`},
		{`{"key":"s","type":"stream","continued":true}`, "does not follow"},
		{`{"key":"s","type":"stream","stream":{"groups":[{"name":"g"}]}}`, `group 1: "lastDeliveredId" is ""`},
		{`{"library":"l","code":"return 1"}`, "must begin with #!lua"},
	} {
		_, err := describe(c[0])
		require.ErrorContains(t, err, c[1], c[0])
	}
}

func TestDocumentsMustBeValidJSON(t *testing.T) {
	_, err := describe(`{"key":"d","type":"json","value":"{\"a\": 1}"}`)
	require.NoError(t, err)
	for line, want := range map[string]string{
		`{"key":"d","type":"json","value":"{a:1}"}`:           "invalid JSON at offset 1",
		`{"key":"d","type":"json"}`:                           "it has no value",
		`{"key":"d","type":"json","value":"1","elements":[]}`: `no "elements"`,
	} {
		_, err := describe(line)
		require.ErrorContains(t, err, want)
	}
}

func TestIndexesAreCheckedAsDefinitions(t *testing.T) {
	for line, want := range map[string]string{
		`{"index":"i"}`: "Fields arguments are missing",
		`{"index":"i","definition":["SCHEMA","f","SHAPE"]}`:             "line 1, search index i: Invalid field type",
		`{"db":16,"index":"i","definition":["SCHEMA","f","TAG"]}`:       `"db" is 16`,
		`{"key":"k","index":"i","definition":["SCHEMA","f","TAG"]}`:     "either a key, a library or an index",
		`{"index":"i","alias":["a"],"definition":["SCHEMA","f","TAG"]}`: `unknown field "alias"`,
	} {
		_, err := describe(line)
		require.ErrorContains(t, err, want, line)
	}
}

func TestBloomFiltersMustBeValid(t *testing.T) {
	_, err := describe(`{"key":"f","type":"bloom","valueBase64":"AQcCAGQAAAAAAAAA"}`)
	require.NoError(t, err)
	_, err = describe(`{"key":"f","type":"bloom","valueBase64":"AQcCAGQAAAAA"}`)
	require.ErrorContains(t, err, "not a Bloom filter")
}
