package docs

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// makeCommand captures the targets of a make command at the start of a line or of inline code.
var makeCommand = regexp.MustCompile("(?m)(?:^|^\\$ |`)make((?: [a-z][a-z0-9-]*)+)")

func TestMakeTargetsInPagesExist(t *testing.T) {
	makefile, err := os.ReadFile(filepath.Join(root, "Makefile"))
	require.NoError(t, err)
	checked := 0
	for _, p := range pages(t) {
		code := regexp.MustCompile("`make [^`]+`").FindAllString(p.text, -1)
		for _, b := range p.blocks() {
			code = append(code, b.lines...)
		}
		for _, m := range makeCommand.FindAllStringSubmatch(strings.Join(code, "\n"), -1) {
			for target := range strings.FieldsSeq(m[1]) {
				if checked++; !strings.Contains(string(makefile), "\n"+target+":") {
					t.Errorf("%s shows make %s, which does not exist", p.name, target)
				}
			}
		}
	}
	assert.Greater(t, checked, 20, "too few targets found in the pages")
}

func TestMakeInstallSplitsImageNames(t *testing.T) {
	for image, want := range map[string][2]string{
		"ringkv/ringkv:dev":            {"ringkv/ringkv", "dev"},
		"localhost:5000/team/ringkv:1": {"localhost:5000/team/ringkv", "1"},
		"localhost:5000/ringkv":        {"localhost:5000/ringkv", "latest"},
	} {
		out, err := exec.Command("make", "-C", root, "--dry-run", "install", "IMAGE="+image).Output()
		require.NoError(t, err)
		assert.Contains(t, string(out), "image.repository='"+want[0]+"'")
		assert.Contains(t, string(out), "--set-string image.tag='"+want[1]+"'")
	}
}
