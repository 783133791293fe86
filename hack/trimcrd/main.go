// Command trimcrd removes the descriptions of the Kubernetes types under spec.pod from the CRD of KVCluster, and keeps their
// schema. With them, the CRD would not fit into the 256 KiB annotation that client-side `kubectl apply` and Argo CD write.
//
//	go run ./hack/trimcrd config/crd/bases/ringkv.dev_kvclusters.yaml
package main

import (
	"fmt"
	"os"

	"sigs.k8s.io/yaml"
)

func main() {
	if len(os.Args) != 2 {
		fmt.Fprintln(os.Stderr, "usage: trimcrd FILE")
		os.Exit(2)
	}
	if err := trim(os.Args[1]); err != nil {
		fmt.Fprintln(os.Stderr, "trimcrd:", err)
		os.Exit(1)
	}
}

type object = map[string]any

func trim(file string) error {
	b, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	var crd object
	if err := yaml.Unmarshal(b, &crd); err != nil {
		return fmt.Errorf("%s: %w", file, err)
	}
	versions, _ := at(crd, "spec")["versions"].([]any)
	for _, version := range versions {
		fields := at(version, "schema", "openAPIV3Schema", "properties", "spec", "properties", "pod", "properties")
		if len(fields) == 0 {
			return fmt.Errorf("%s has no spec.pod", file)
		}
		for _, field := range fields {
			removeNestedDescriptions(field)
		}
	}
	if b, err = yaml.Marshal(crd); err != nil {
		return err
	}
	return os.WriteFile(file, append([]byte("---\n"), b...), 0o644)
}

// at returns the object at a path below value, or nil.
func at(value any, path ...string) object {
	found, _ := value.(object)
	for _, key := range path {
		found, _ = found[key].(object)
	}
	return found
}

func removeNestedDescriptions(schema any) {
	nested := []any{at(schema, "items"), at(schema, "additionalProperties")}
	for _, property := range at(schema, "properties") {
		nested = append(nested, property)
	}
	for _, child := range nested {
		if child := at(child); child != nil {
			delete(child, "description")
			removeNestedDescriptions(child)
		}
	}
}
