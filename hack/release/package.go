package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// completions lists kvctl's shell completion files and their paths in the Debian package.
var completions = []struct{ shell, name, debian string }{
	{"bash", "kvctl.bash", "usr/share/bash-completion/completions/kvctl"},
	{"zsh", "_kvctl", "usr/share/zsh/vendor-completions/_kvctl"},
	{"fish", "kvctl.fish", "usr/share/fish/vendor_completions.d/kvctl.fish"},
}

// pack builds an archive for each platform, and a Debian package for each Linux architecture.
func (r *release) pack() error {
	if !r.builds(own) {
		return fmt.Errorf("a release must be built on one of its target platforms, not on %s", own)
	}
	texts := make([][]byte, len(completions))
	for i, c := range completions {
		text, err := exec.Command(filepath.Join(r.programs[own], "kvctl"), "completion", c.shell).Output()
		if err != nil {
			return fmt.Errorf("kvctl completion %s: %w", c.shell, err)
		}
		texts[i] = text
	}
	license, err := fromDisk("LICENSE", 0o644, filepath.Join(r.source, "LICENSE"))
	if err != nil {
		return err
	}
	for _, p := range r.platforms {
		var programs []file
		for _, name := range []string{"kvctl", "kvnode"} {
			f, err := fromDisk(name, 0o755, filepath.Join(r.programs[p], name))
			if err != nil {
				return err
			}
			programs = append(programs, f)
		}
		programs = append(programs, file{name: "kubectl-kv", target: "kvctl", mode: 0o777}) // kubectl's plugin
		archive := append([]file{license}, programs...)
		for i, c := range completions {
			archive = append(archive, file{name: "completions/" + c.name, mode: 0o644, content: texts[i]})
		}
		if err := writeArchive(filepath.Join(r.out, "ringkv_"+p.String()+".tar.gz"), r.made, archive); err != nil {
			return err
		}
		if p.system != "linux" {
			continue
		}
		installed := below("usr/bin/", programs)
		for i, c := range completions {
			installed = append(installed, file{name: c.debian, mode: 0o644, content: texts[i]})
		}
		if err := r.debian(p, installed); err != nil {
			return err
		}
	}
	return nil
}

// plugin writes the manifest for krew, the kubectl plugin manager.
func (r *release) plugin() error {
	arguments := []string{r.number(), "https://github.com/ringkv/ringkv/releases/download/" + r.version}
	for _, p := range r.platforms {
		arguments = append(arguments, filepath.Join(r.out, "ringkv_"+p.String()+".tar.gz"))
	}
	text, err := output(r.source, filepath.Join(r.source, "hack", "krew"), arguments...)
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(r.out, "kv.yaml"), []byte(text+"\n"), 0o644)
}

// below returns a copy of files with their names prefixed by a directory.
func below(dirName string, files []file) []file {
	out := make([]file, len(files))
	for i, f := range files {
		f.name = dirName + f.name
		out[i] = f
	}
	return out
}

// debianFiles maps the files in hack/release/deb to their paths in the package.
var debianFiles = []struct {
	source, name string
	mode         int64
}{
	{"ringkv.service", "lib/systemd/system/ringkv.service", 0o644},
	{"ringkv.default", "etc/default/ringkv", 0o644},
	{"copyright", "usr/share/doc/ringkv/copyright", 0o644},
	{"conffiles", "DEBIAN/conffiles", 0o644},
	{"postinst", "DEBIAN/postinst", 0o755},
	{"prerm", "DEBIAN/prerm", 0o755},
	{"postrm", "DEBIAN/postrm", 0o755},
}

// debian builds a package with dpkg-deb, which validates its input.
func (r *release) debian(p platform, files []file) error {
	for _, d := range debianFiles {
		f, err := fromDisk(d.name, d.mode, filepath.Join(r.source, "hack", "release", "deb", d.source))
		if err != nil {
			return err
		}
		files = append(files, f)
	}
	size := 0
	for _, f := range files {
		size += len(f.content)
	}
	control, err := os.ReadFile(filepath.Join(r.source, "hack", "release", "deb", "control"))
	if err != nil {
		return err
	}
	// A tilde sorts before the release: 0.2.0~rc.1 is older than 0.2.0.
	control = []byte(strings.NewReplacer("VERSION", strings.Replace(r.number(), "-", "~", 1), "ARCHITECTURE", p.processor, "SIZE",
		fmt.Sprint(size/1024)).Replace(string(control)))
	root := filepath.Join(r.work, "deb-"+p.processor)
	if err := writeFiles(root, append(files, file{name: "DEBIAN/control", mode: 0o644, content: control})); err != nil {
		return err
	}
	cmd := exec.Command("dpkg-deb", "--root-owner-group", "-Zgzip", "--build", root, filepath.Join(r.out, "ringkv_"+p.processor+".deb"))
	cmd.Env = append(os.Environ(), fmt.Sprintf("SOURCE_DATE_EPOCH=%d", r.made.Unix()))
	if text, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w (install the Debian package dpkg)\n%s", cmd, err, text)
	}
	return nil
}
