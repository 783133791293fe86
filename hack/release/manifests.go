package main

import (
	"bytes"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"sigs.k8s.io/kustomize/api/krusty"
	"sigs.k8s.io/kustomize/kyaml/filesys"
)

// manifests writes the chart archive, and config/default rendered as a single file.
func (r *release) manifests() error {
	list, err := output(r.source, "git", "ls-files", "charts/ringkv")
	if err != nil {
		return err
	}
	var chart []file
	for name := range strings.FieldsSeq(list) {
		f, err := fromDisk(strings.TrimPrefix(name, "charts/"), 0o644, filepath.Join(r.source, name))
		if err != nil {
			return err
		}
		chart = append(chart, f)
	}
	if err := writeArchive(filepath.Join(r.out, "ringkv-"+r.number()+".tgz"), r.made, chart); err != nil {
		return err
	}
	made, err := krusty.MakeKustomizer(krusty.MakeDefaultOptions()).Run(filesys.MakeFsOnDisk(), filepath.Join(r.source, "config", "default"))
	if err != nil {
		return err
	}
	text, err := made.AsYaml()
	if err != nil {
		return err
	}
	if image := imageName + ":" + r.number(); !bytes.Contains(text, []byte("image: "+image+"\n")) {
		return fmt.Errorf("the operator of config/default does not run %s", image)
	}
	return os.WriteFile(filepath.Join(r.out, "install.yaml"), text, 0o644)
}

// bundle writes the Operator Lifecycle Manager bundle.
func (r *release) bundle() error {
	dir := filepath.Join(r.work, "bundle")
	if _, err := output(r.source, "go", "run", "./hack/bundle", "-version", r.number(), dir); err != nil {
		return err
	}
	var files []file
	err := filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		f, err := fromDisk(filepath.ToSlash(strings.TrimPrefix(path, dir+string(filepath.Separator))), 0o644, path)
		files = append(files, f)
		return err
	})
	if err != nil {
		return err
	}
	return writeArchive(filepath.Join(r.out, "ringkv-bundle.tar.gz"), r.made, files)
}
