package main

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"time"
)

// programs are the binaries in the image.
var programs = []string{"manager", "kvnode", "kvctl"}

// platform is a target operating system and architecture.
type platform struct{ os, arch string }

func (p platform) String() string { return p.os + "_" + p.arch }

var host = platform{runtime.GOOS, runtime.GOARCH}

// build is a source tree and the binaries compiled from it.
type build struct {
	version    string    // such as v0.1.0
	source     string    // root of the source tree
	commitTime time.Time // used as the timestamp of all files
	platforms  []platform
	binaries   map[platform]map[string]string // paths by binary name
}

func (b *build) number() string { return strings.TrimPrefix(b.version, "v") }

// compile builds the programs of a working tree, including its uncommitted changes, into build/deploy.
func compile(root string, platforms []platform, progress io.Writer) (*build, error) {
	number, err := sourceVersion(root)
	if err != nil {
		return nil, err
	}
	b := &build{version: "v" + number, source: root, platforms: platforms, binaries: map[platform]map[string]string{}}
	if b.commitTime, err = commitTime(root); err != nil {
		b.commitTime = time.Unix(0, 0).UTC() // a source archive has no commits
	}
	for _, p := range platforms {
		fmt.Fprintf(progress, "Compiling for %s/%s (a few minutes on first use)\n", p.os, p.arch)
		dir := filepath.Join(root, "build", "deploy", p.String())
		cmd := exec.Command("go", "build", "-trimpath", "-tags=disable_grpc_modules", "-ldflags=-s -w", "-o", dir+"/")
		cmd.Dir, cmd.Stderr = root, progress
		cmd.Env = append(os.Environ(), "CGO_ENABLED=0", "GOOS="+p.os, "GOARCH="+p.arch)
		b.binaries[p] = map[string]string{}
		for _, program := range programs {
			cmd.Args = append(cmd.Args, "./cmd/"+program)
			b.binaries[p][program] = filepath.Join(dir, program)
		}
		if err := cmd.Run(); err != nil {
			return nil, fmt.Errorf("%s: %w", cmd, err)
		}
	}
	return b, nil
}

// commitTime returns the time of a repository's last commit.
func commitTime(root string) (time.Time, error) {
	seconds, err := output(root, "git", "log", "-1", "--no-show-signature", "--format=%ct")
	if err != nil {
		return time.Time{}, err
	}
	unix, err := strconv.ParseInt(seconds, 10, 64)
	return time.Unix(unix, 0).UTC(), err
}
