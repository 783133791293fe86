package main

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"

	"sigs.k8s.io/kustomize/api/krusty"
	"sigs.k8s.io/kustomize/kyaml/filesys"
)

// manifests writes config/default rendered as a single file.
func (r *release) manifests() error {
	kustomizer := krusty.MakeKustomizer(krusty.MakeDefaultOptions())
	resources, err := kustomizer.Run(filesys.MakeFsOnDisk(), filepath.Join(r.source, "config", "default"))
	if err != nil {
		return err
	}
	text, err := resources.AsYaml()
	if err != nil {
		return err
	}
	if image := imageName + ":" + r.number(); !bytes.Contains(text, []byte("image: "+image+"\n")) {
		return fmt.Errorf("the operator of config/default does not run %s", image)
	}
	return os.WriteFile(filepath.Join(r.out, "install.yaml"), text, 0o644)
}

// krewManifest writes the manifest for krew, the kubectl plugin manager. GoReleaser supports only archives with one binary.
func (r *release) krewManifest() error {
	arguments := []string{r.number(), "https://github.com/ringkv/ringkv/releases/download/" + r.version}
	for _, p := range r.platforms {
		arguments = append(arguments, filepath.Join(r.out, "ringkv_"+p.String()+".tar.gz"))
	}
	text, err := output(r.source, "hack/krew", arguments...)
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(r.out, "kv.yaml"), []byte(text+"\n"), 0o644)
}
