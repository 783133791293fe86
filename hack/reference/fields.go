package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"

	apiextensions "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"sigs.k8s.io/yaml"
)

const fieldsHead = `# Kubernetes API reference

This page lists the fields of KVCluster, [KVUser](#kvuser) and [KVBackup](#kvbackup). ` + "`kubectl explain kvcluster.spec`" + ` shows the
same descriptions. ` + "`make generate`" + ` generates the page from the CRDs.

Every field of a KVCluster's spec is optional. An empty spec creates a cluster of three nodes.
`

const usersHead = `
## KVUser

A KVUser is an [ACL user](authentication.md#users-and-acls) of a KVCluster in the same namespace.
`

const backupsHead = `
## KVBackup

A KVBackup represents a [backup](backup.md) of a KVCluster in the same namespace. Create one to take an on-demand backup.
Deleting a KVBackup [deletes its backup](backup.md#deleting-kvbackups).
`

// kubernetesFields lists the fields that have a Kubernetes type. The Kubernetes documentation describes their subfields.
var kubernetesFields = []string{
	"resources", "affinity", "tolerations", "topologySpreadConstraints", "imagePullSecrets", "conditions", "clients", "metrics",
	"securityContext", "containerSecurityContext", "env", "envFrom", "volumes", "volumeMounts", "initContainers", "sidecars",
}

// fieldsPage renders the API reference from the CRDs in a directory.
func fieldsPage(definitions string) (string, error) {
	clusters, err := renderFields(definitions+"/ringkv.dev_kvclusters.yaml", "##")
	users, usersErr := renderFields(definitions+"/ringkv.dev_kvusers.yaml", "###")
	backups, backupsErr := renderFields(definitions+"/ringkv.dev_kvbackups.yaml", "###")
	return fieldsHead + clusters + usersHead + users + backupsHead + backups, errors.Join(err, usersErr, backupsErr)
}

func renderFields(definition, level string) (string, error) {
	b, err := os.ReadFile(definition)
	if err != nil {
		return "", err
	}
	var crd apiextensions.CustomResourceDefinition
	if err := yaml.UnmarshalStrict(b, &crd); err != nil {
		return "", fmt.Errorf("%s: %w", definition, err)
	}
	root := crd.Spec.Versions[0].Schema.OpenAPIV3Schema
	out := new(strings.Builder)
	fmt.Fprintf(out, "\n%s Spec\n\n| Field | Type | Default | Description |\n|---|---|---|---|\n", level)
	for _, f := range withoutRepeats(fieldsOf("", root.Properties["spec"])) {
		fmt.Fprintf(out, "| `%s` | %s | %s | %s |\n", f.path, typeName(f.schema), defaultValue(f.schema), cell(f.schema.Description))
	}
	fmt.Fprintf(out, "\n%s Status\n\n| Field | Type | Description |\n|---|---|---|\n", level)
	for _, f := range fieldsOf("", root.Properties["status"]) {
		fmt.Fprintf(out, "| `%s` | %s | %s |\n", f.path, typeName(f.schema), cell(f.schema.Description))
	}
	return out.String(), nil
}

type field struct {
	path   string
	schema apiextensions.JSONSchemaProps
}

// fieldsOf returns the properties of s, including nested ones.
func fieldsOf(prefix string, s apiextensions.JSONSchemaProps) []field {
	var fields []field
	for _, name := range sortedProperties(s) {
		p := s.Properties[name]
		fields = append(fields, field{prefix + name, p})
		if slices.Contains(kubernetesFields, name) {
			continue
		}
		fields = append(fields, fieldsOf(prefix+name+".", p)...)
		if p.Items != nil && p.Items.Schema != nil {
			fields = append(fields, fieldsOf(prefix+name+"[].", *p.Items.Schema)...)
		}
	}
	return fields
}

// withoutRepeats replaces a long description that an earlier field has too, as spec.backup and spec.restore share their location.
func withoutRepeats(fields []field) []field {
	const longDescription = 100
	first := map[string]string{}
	for i, f := range fields {
		path, ok := first[f.schema.Description]
		if ok {
			fields[i].schema.Description = "See `" + path + "`."
		} else if len(f.schema.Description) > longDescription {
			first[f.schema.Description] = f.path
		}
	}
	return fields
}

// sortedProperties returns the sorted property names, with nested objects last.
func sortedProperties(s apiextensions.JSONSchemaProps) []string {
	var names []string
	for name := range s.Properties {
		names = append(names, name)
	}
	slices.SortFunc(names, func(a, b string) int {
		if deepA, deepB := len(s.Properties[a].Properties) > 0, len(s.Properties[b].Properties) > 0; deepA != deepB {
			if deepB {
				return -1
			}
			return 1
		}
		return strings.Compare(a, b)
	})
	return names
}

func typeName(p apiextensions.JSONSchemaProps) string {
	switch {
	case len(p.Enum) > 0:
		var values []string
		for _, v := range p.Enum {
			values = append(values, "`"+strings.Trim(string(v.Raw), `"`)+"`")
		}
		return strings.Join(values, ", ")
	case p.XIntOrString:
		return "quantity"
	case p.Type == "array" && p.Items != nil && p.Items.Schema != nil:
		return "list of " + typeName(*p.Items.Schema)
	case p.Minimum != nil && p.Maximum != nil:
		return fmt.Sprintf("%g to %g", *p.Minimum, *p.Maximum)
	case p.Format == "date-time":
		return "time"
	default:
		return p.Type
	}
}

func defaultValue(p apiextensions.JSONSchemaProps) string {
	if p.Default == nil || string(p.Default.Raw) == "{}" {
		return ""
	}
	var v any
	if json.Unmarshal(p.Default.Raw, &v) != nil {
		return ""
	}
	return fmt.Sprintf("`%v`", v)
}

// enumValue matches the start of a line that describes one value of an enum.
var enumValue = regexp.MustCompile(`\n([A-Z]\w+)( \(default\))?: `)

// cell formats text for a Markdown table cell.
func cell(text string) string {
	text = enumValue.ReplaceAllString(text, "<br>`$1`$2: ")
	return strings.ReplaceAll(strings.Join(strings.Fields(text), " "), "|", `\|`)
}
