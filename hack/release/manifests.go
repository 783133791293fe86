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
	options := krusty.MakeDefaultOptions()
	options.Reorder = krusty.ReorderOptionLegacy // kubectl applies the objects in order, so the namespace must come first
	resources, err := krusty.MakeKustomizer(options).Run(filesys.MakeFsOnDisk(), filepath.Join(r.source, "config", "default"))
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
