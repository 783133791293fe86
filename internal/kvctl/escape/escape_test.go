package escape

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"sigs.k8s.io/yaml"
)

func TestTextEscapesWhatATerminalWouldInterpret(t *testing.T) {
	require.Equal(t, `a\x1b[2J\u009b\u202e\r\xff\x7f`+"\tü😀\n", Text("a\x1b[2J\u009b\u202e\r\xff\x7f\tü😀\n"))
}

func TestJSONAndYAMLAreSafeAndDecodeToTheSameValue(t *testing.T) {
	for _, r := range "a\x00\x1b\r\x7f\u0085\u009b\u00ad\u200b\u2028\u202e\u2066\ufeff\ufffd\uffff😀\U000e0041" {
		for _, pattern := range []string{"%", "x%y", "line\n%\n", `\%"'`, "yes"} {
			text := strings.ReplaceAll(pattern, "%", string(r))
			want := map[string][]string{"k" + text: {text, "1"}}
			var out bytes.Buffer
			require.NoError(t, json.NewEncoder(JSONWriter(&out)).Encode(want))
			require.False(t, strings.ContainsFunc(out.String(), isUnsafe), "%q", &out)
			var fromJSON, fromYAML map[string][]string
			require.NoError(t, json.Unmarshal(out.Bytes(), &fromJSON))
			require.Equal(t, want, fromJSON)

			encoded, err := json.Marshal(want)
			require.NoError(t, err)
			converted, err := YAML(encoded)
			require.NoError(t, err, "%q", text)
			require.False(t, strings.ContainsFunc(string(converted), isUnsafe), "%q", converted)
			require.NoError(t, yaml.Unmarshal(converted, &fromYAML))
			require.Equal(t, want, fromYAML, "%s", converted)
		}
	}
}
