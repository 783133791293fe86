package main

import (
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/spf13/pflag"
	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/api/validation"
	"sigs.k8s.io/yaml"
)

// readManifest decodes a YAML file, given its path from the repository root.
func readManifest[T any](t *testing.T, path string) (out T) {
	t.Helper()
	raw, err := os.ReadFile(filepath.Join("../..", path))
	require.NoError(t, err)
	require.NoError(t, yaml.Unmarshal(raw, &out))
	return out
}

func TestInstallMethodsUseSameImage(t *testing.T) {
	chart := readManifest[struct{ Version, AppVersion string }](t, "charts/ringkv/Chart.yaml")
	values := readManifest[struct {
		Image struct{ Repository, Tag string }
	}](t, "charts/ringkv/values.yaml")
	require.Equal(t, chart.Version, chart.AppVersion)
	require.Empty(t, values.Image.Tag, "the tag defaults to appVersion")

	kustomization := readManifest[struct {
		Images []struct{ NewName, NewTag string }
	}](t, "config/default/kustomization.yaml")
	require.Len(t, kustomization.Images, 1)
	require.Equal(t, values.Image.Repository, kustomization.Images[0].NewName)
	require.Equal(t, chart.AppVersion, kustomization.Images[0].NewTag)

	var f flags
	f.register(pflag.NewFlagSet("", pflag.ContinueOnError))
	require.Equal(t, values.Image.Repository+":"+chart.AppVersion, f.defaultImage)
}

func TestChartPolicyMatchesConfig(t *testing.T) {
	for _, file := range []string{"statefulsets.yaml", "data.yaml"} {
		config := readManifest[map[string]any](t, "config/policy/"+file)
		require.Equal(t, config, readManifest[map[string]any](t, "charts/ringkv/files/policy/"+file), "run make generate")
	}
}

func TestChartReadmeDocumentsAllValues(t *testing.T) {
	readme, err := os.ReadFile("../../charts/ringkv/README.md")
	require.NoError(t, err)
	for name := range readManifest[map[string]any](t, "charts/ringkv/values.yaml") {
		require.Regexp(t, regexp.MustCompile("(?m)^\\|.*`"+name+"[`.]"), string(readme))
	}
}

// schema is the subset of a CRD schema that these tests need.
type schema struct {
	Description string
	Properties  map[string]schema
	Items       *schema
}

func (s schema) undescribed(path string) (out []string) {
	for name, field := range s.Properties {
		if field.Description == "" && path+name != ".metadata" {
			out = append(out, path+name)
		}
		if path != ".spec.pod." { // these have Kubernetes types; see hack/trimcrd
			out = append(out, field.undescribed(path+name+".")...)
		}
	}
	if s.Items != nil {
		out = append(out, s.Items.undescribed(path)...)
	}
	return out
}

func TestAllCRDFieldsHaveDescriptions(t *testing.T) {
	for _, kind := range []string{"kvclusters", "kvusers", "kvbackups"} {
		crd := readManifest[struct {
			Spec struct {
				Versions []struct {
					Schema struct{ OpenAPIV3Schema schema }
				}
			}
		}](t, "config/crd/bases/ringkv.dev_"+kind+".yaml")
		all := crd.Spec.Versions[0].Schema.OpenAPIV3Schema
		require.Contains(t, all.Properties, "spec")
		require.Empty(t, all.undescribed("."), kind)
	}
}

// Client-side `kubectl apply` stores the whole manifest as JSON in an annotation.
func TestCRDsFitClientSideApply(t *testing.T) {
	for _, kind := range []string{"kvclusters", "kvusers", "kvbackups"} {
		b, err := json.Marshal(readManifest[any](t, "config/crd/bases/ringkv.dev_"+kind+".yaml"))
		require.NoError(t, err)
		require.Less(t, len(b), validation.TotalAnnotationSizeLimitB, kind)
	}
}
