// Command bundle generates the Operator Lifecycle Manager bundle from the manifests in config and the
// chart's metadata:
//
//	go run ./hack/bundle [-version 0.1.0] [-image IMAGE] build/bundle
package main

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	"sigs.k8s.io/yaml"
)

// object is a manifest, or a part of one.
type object = map[string]any

// chart is the project metadata in Chart.yaml.
type chart struct {
	Version, Description string
	Keywords             []string
	Annotations          map[string]string
}

// ownedCRD is a CRD, as listed in the chart's Artifact Hub annotation.
type ownedCRD struct {
	Kind        string `json:"kind"`
	Version     string `json:"version"`
	Name        string `json:"name"`
	DisplayName string `json:"displayName"`
	Description string `json:"description"`
}

// samples locates one example of each kind, by file and YAML document.
var samples = []struct {
	file     string
	document int
}{{"config/samples/minimal.yaml", 0}, {"config/samples/user.yaml", 0}, {"config/samples/backup.yaml", 1}}

func main() {
	version := flag.String("version", "", "version of the operator (default: the chart's version)")
	image := flag.String("image", "", "image of the operator (default: the chart's image, tagged with the version)")
	flag.Parse()
	if flag.NArg() != 1 {
		fmt.Fprintln(os.Stderr, "bundle: specify the output directory, such as build/bundle")
		os.Exit(2)
	}
	if err := write(flag.Arg(0), *version, *image); err != nil {
		fmt.Fprintln(os.Stderr, "bundle:", err)
		os.Exit(1)
	}
}

// write replaces the contents of dir with the bundle.
func write(dir, version, image string) error {
	meta, err := read[chart]("charts/ringkv/Chart.yaml", 0)
	values, valuesErr := read[struct{ Image struct{ Repository string } }]("charts/ringkv/values.yaml", 0)
	if err := errors.Join(err, valuesErr); err != nil {
		return err
	}
	if version != "" {
		meta.Version = version
	}
	if image == "" {
		image = values.Image.Repository + ":" + meta.Version
	}
	operator, err := clusterServiceVersion(meta, image)
	if err != nil {
		return err
	}
	files := map[string]any{
		"manifests/ringkv.clusterserviceversion.yaml": operator,
		"metadata/annotations.yaml":                   object{"annotations": annotations},
	}
	// The first two documents are the aggregated edit and view roles. The third is for the lease.
	for i, name := range []string{"ringkv-edit", "ringkv-view"} {
		if files["manifests/"+name+".clusterrole.yaml"], err = read[object]("config/rbac/kvcluster_roles.yaml", i); err != nil {
			return err
		}
	}
	definitions, err := filepath.Glob("config/crd/bases/*.yaml")
	if err != nil || len(definitions) == 0 {
		return fmt.Errorf("no CRDs found: run this command in the root of the repository: %w", err)
	}
	for _, name := range definitions {
		if files["manifests/"+filepath.Base(name)], err = read[object](name, 0); err != nil {
			return err
		}
	}
	if err := os.RemoveAll(dir); err != nil {
		return err
	}
	for name, content := range files {
		b, err := yaml.Marshal(content)
		if err == nil {
			err = os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o755)
		}
		if err == nil {
			err = os.WriteFile(filepath.Join(dir, name), b, 0o644)
		}
		if err != nil {
			return err
		}
	}
	return os.WriteFile(filepath.Join(dir, "bundle.Dockerfile"), dockerfile(), 0o644)
}

// read decodes the YAML document with the given zero-based index from a file.
func read[T any](name string, document int) (out T, err error) {
	b, err := os.ReadFile(name)
	if err != nil {
		return out, err
	}
	documents := bytes.Split(b, []byte("\n---\n"))
	if document >= len(documents) {
		return out, fmt.Errorf("%s has %d documents, expected at least %d", name, len(documents), document+1)
	}
	if err := yaml.Unmarshal(documents[document], &out); err != nil {
		return out, fmt.Errorf("%s: %w", name, err)
	}
	return out, nil
}

// annotations describe the layout of the bundle image.
var annotations = map[string]string{
	"operators.operatorframework.io.bundle.mediatype.v1":       "registry+v1",
	"operators.operatorframework.io.bundle.manifests.v1":       "manifests/",
	"operators.operatorframework.io.bundle.metadata.v1":        "metadata/",
	"operators.operatorframework.io.bundle.package.v1":         "ringkv",
	"operators.operatorframework.io.bundle.channels.v1":        "alpha",
	"operators.operatorframework.io.bundle.channel.default.v1": "alpha",
}

func dockerfile() []byte {
	out := []byte("FROM scratch\n")
	for _, name := range slices.Sorted(maps.Keys(annotations)) {
		out = fmt.Appendf(out, "LABEL %s=%s\n", name, annotations[name])
	}
	return append(out, "COPY manifests /manifests/\nCOPY metadata /metadata/\n"...)
}

// clusterServiceVersion describes the operator's deployment and permissions.
func clusterServiceVersion(meta chart, image string) (object, error) {
	deployment, err := read[appsv1.Deployment]("config/manager/manager.yaml", 1)
	role, roleErr := read[rbacv1.ClusterRole]("config/rbac/role.yaml", 0)
	lease, leaseErr := read[rbacv1.Role]("config/rbac/leader_election_role.yaml", 0)
	icon, iconErr := os.ReadFile("charts/ringkv/icon.svg")
	if err := errors.Join(err, roleErr, leaseErr, iconErr); err != nil {
		return nil, err
	}
	var definitions []ownedCRD
	if err := yaml.Unmarshal([]byte(meta.Annotations["artifacthub.io/crds"]), &definitions); err != nil {
		return nil, fmt.Errorf("the chart's annotation artifacthub.io/crds: %w", err)
	}
	var examples []object
	for _, sample := range samples {
		example, err := read[object](sample.file, sample.document)
		if err != nil {
			return nil, err
		}
		examples = append(examples, example)
	}
	shown, err := json.MarshalIndent(examples, "", "  ")
	if err != nil {
		return nil, err
	}
	manager := &deployment.Spec.Template.Spec.Containers[0]
	manager.Image = image
	for i := range manager.Env {
		if manager.Env[i].Name == "DEFAULT_IMAGE" {
			manager.Env[i].Value = image
		}
	}
	account := deployment.Spec.Template.Spec.ServiceAccountName
	return object{
		"apiVersion": "operators.coreos.com/v1alpha1",
		"kind":       "ClusterServiceVersion",
		"metadata": object{
			"name": "ringkv.v" + meta.Version,
			"annotations": object{
				"alm-examples":   string(shown),
				"capabilities":   "Deep Insights",
				"categories":     "Database",
				"containerImage": image,
				"description":    meta.Description,
				"support":        "ringkv",
			},
		},
		"spec": object{
			"displayName":    "ringkv",
			"description":    description,
			"version":        meta.Version,
			"maturity":       "alpha",
			"minKubeVersion": "1.29.0",
			"keywords":       meta.Keywords,
			"provider":       object{"name": "ringkv"},
			"icon":           []object{{"base64data": base64.StdEncoding.EncodeToString(icon), "mediatype": "image/svg+xml"}},
			"relatedImages":  []object{{"name": "ringkv", "image": image}},
			"installModes": []object{
				{"type": "OwnNamespace", "supported": false}, {"type": "SingleNamespace", "supported": false},
				{"type": "MultiNamespace", "supported": false}, {"type": "AllNamespaces", "supported": true},
			},
			"customresourcedefinitions": object{"owned": definitions},
			"install": object{
				"strategy": "deployment",
				"spec": object{
					"deployments":        []object{{"name": deployment.Name, "label": deployment.Labels, "spec": deployment.Spec}},
					"clusterPermissions": []object{{"serviceAccountName": account, "rules": role.Rules}},
					"permissions":        []object{{"serviceAccountName": account, "rules": lease.Rules}},
				},
			},
		},
	}, nil
}

const description = `ringkv is a Redis-compatible, Raft-replicated key-value store that also has HTTP and gRPC APIs.
A write is acknowledged once a majority of replicas have it on disk, so it survives a crash.
` + "`kubectl scale`" + ` adds or removes nodes and rebalances the data online.

Create a KVCluster, and the operator provisions its nodes, their certificates and a password in the Secret ` + "`NAME-access`" + `.
Use KVUser to give each application its own ACL user, and KVBackup to take backups to an S3-compatible object store.
`
