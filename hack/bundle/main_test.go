package main

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestBundleMatchesManifests checks the bundle's contents. `make bundle` also runs the Operator Framework's validators.
func TestBundleMatchesManifests(t *testing.T) {
	t.Chdir("../..")
	dir := t.TempDir()
	require.NoError(t, write(dir, "1.2.3", "registry.example.com/ringkv:v1.2.3"))
	type operator struct {
		Metadata struct{ Name string }
		Spec     struct {
			CustomResourceDefinitions struct{ Owned []ownedCRD }
			Install                   struct {
				Spec struct {
					Deployments []struct {
						Spec struct {
							Template struct {
								Spec struct{ Containers []struct{ Image string } }
							}
						}
					}
				}
			}
		}
	}
	csv, err := read[operator](filepath.Join(dir, "manifests/ringkv.clusterserviceversion.yaml"), 0)
	require.NoError(t, err)
	require.Equal(t, "ringkv.v1.2.3", csv.Metadata.Name)
	require.Equal(t, "registry.example.com/ringkv:v1.2.3", csv.Spec.Install.Spec.Deployments[0].Spec.Template.Spec.Containers[0].Image)
	definitions, err := os.ReadDir("config/crd/bases")
	require.NoError(t, err)
	require.Len(t, csv.Spec.CustomResourceDefinitions.Owned, len(definitions))
	for _, d := range definitions {
		crd, err := read[struct{ Metadata struct{ Name string } }](filepath.Join(dir, "manifests", d.Name()), 0)
		require.NoError(t, err)
		found := false
		for _, o := range csv.Spec.CustomResourceDefinitions.Owned {
			found = found || o.Name == crd.Metadata.Name
		}
		require.True(t, found, "the chart's annotation artifacthub.io/crds lacks %s", crd.Metadata.Name)
	}
}
