// Command openapi is a protoc and buf plugin that generates an OpenAPI 3.1 document.
// Each method is described as the Connect protocol serves it: an HTTP POST with a JSON body.
// Comments in the proto files become descriptions.
//
// The parameter base=FILE names an OpenAPI document, relative to the working directory,
// that describes the routes outside the proto files. The generated paths are merged into it.
package main

import (
	"fmt"
	"os"
	"path"
	"strings"

	"google.golang.org/protobuf/compiler/protogen"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/pluginpb"
	"sigs.k8s.io/yaml"
)

func main() {
	var base string
	protogen.Options{ParamFunc: func(name, value string) error {
		if name != "base" {
			return fmt.Errorf("unknown parameter %q: only base is supported", name)
		}
		base = value
		return nil
	}}.Run(func(p *protogen.Plugin) error {
		p.SupportedFeatures = uint64(pluginpb.CodeGeneratorResponse_FEATURE_PROTO3_OPTIONAL)
		return generate(p, base)
	})
}

// generate writes one document for all files, which are in one directory.
func generate(p *protogen.Plugin, base string) error {
	d, err := newDocument(base)
	if err != nil {
		return err
	}
	for _, f := range p.Files {
		if f.Generate {
			d.add(f)
		}
	}
	b, err := yaml.Marshal(d.root)
	if err != nil {
		return err
	}
	directory := path.Dir(p.Request.FileToGenerate[0])
	_, err = fmt.Fprintf(p.NewGeneratedFile(path.Join(directory, "openapi.yaml"), ""),
		"# Generated from %s/*.proto. DO NOT EDIT.\n%s", directory, b)
	return err
}

// object is a JSON object; its keys are sorted when it is written.
type object = map[string]any

// document is the OpenAPI document being generated.
type document struct{ root, paths, schemas object }

func newDocument(base string) (*document, error) {
	d := &document{root: object{}}
	if base != "" {
		b, err := os.ReadFile(base)
		if err != nil {
			return nil, err
		}
		if err := yaml.Unmarshal(b, &d.root); err != nil {
			return nil, fmt.Errorf("%s: %w", base, err)
		}
	}
	d.paths = child(d.root, "paths")
	d.schemas = child(child(d.root, "components"), "schemas")
	return d, nil
}

// child returns the object under a key, creating it if necessary.
func child(o object, key string) object {
	c, ok := o[key].(object)
	if !ok {
		c = object{}
		o[key] = c
	}
	return c
}

func (d *document) add(f *protogen.File) {
	d.schemas["connect.Error"] = object{
		"type": "object", "description": "A Connect protocol error.",
		"properties": object{
			"code":    object{"type": "string", "description": "The error code, such as not_found."},
			"message": object{"type": "string"},
			"details": object{"type": "array", "items": object{"type": "object", "properties": object{
				"type":  object{"type": "string", "description": "The fully qualified name of the detail's message type."},
				"value": object{"type": "string", "description": "The detail as base64-encoded binary protobuf."},
				"debug": object{"description": "The detail as JSON."},
			}}},
		},
	}
	for _, s := range f.Services {
		for _, m := range s.Methods {
			d.paths["/"+string(s.Desc.FullName())+"/"+string(m.Desc.Name())] = object{"post": d.operation(s, m)}
		}
	}
	for _, e := range f.Enums {
		d.enum(e)
	}
}

// operation describes a method. Streaming methods use a different media type, because
// each message has a five-byte envelope.
func (d *document) operation(s *protogen.Service, m *protogen.Method) object {
	d.message(m.Input)
	d.message(m.Output)
	media, text := "application/json", comment(m.Comments)
	if m.Desc.IsStreamingServer() {
		media = "application/connect+json"
		text += "\n\nThe response is a stream: see https://connectrpc.com/docs/protocol#streaming-rpcs."
	}
	body := func(schema string) object {
		return object{media: object{"schema": reference(schema)}}
	}
	return object{
		"operationId": string(s.Desc.Name()) + "_" + string(m.Desc.Name()),
		"tags":        []any{string(s.Desc.FullName())},
		"description": text,
		"requestBody": object{"required": true, "content": body(string(m.Input.Desc.FullName()))},
		"responses": object{
			"200":     object{"description": "Success.", "content": body(string(m.Output.Desc.FullName()))},
			"default": object{"description": "Failure.", "content": object{"application/json": object{"schema": reference("connect.Error")}}},
		},
	}
}

// message adds the schemas of a message and of the messages it references, unless they exist already.
func (d *document) message(m *protogen.Message) {
	name := string(m.Desc.FullName())
	if d.schemas[name] != nil || wellKnown[name] != nil {
		return
	}
	properties := object{}
	schema := object{"type": "object", "properties": properties}
	if text := comment(m.Comments); text != "" {
		schema["description"] = text
	}
	d.schemas[name] = schema
	for _, f := range m.Fields {
		value := f
		if f.Desc.IsMap() {
			value = f.Message.Fields[1]
		}
		if value.Message != nil {
			d.message(value.Message)
		}
		p := field(value)
		if f.Desc.IsList() {
			p = object{"type": "array", "items": p}
		} else if f.Desc.IsMap() {
			p = object{"type": "object", "additionalProperties": p}
		}
		text := comment(f.Comments)
		if f.Oneof != nil && !f.Oneof.Desc.IsSynthetic() {
			text = strings.TrimSpace(text + "\nPart of the oneof " + string(f.Oneof.Desc.Name()) + ": at most one of its fields is set.")
		}
		if text != "" {
			p["description"] = text
		}
		properties[f.Desc.JSONName()] = p
	}
}

func (d *document) enum(e *protogen.Enum) {
	var names []any
	text := []string{comment(e.Comments)}
	for _, v := range e.Values {
		names = append(names, string(v.Desc.Name()))
		if c := comment(v.Comments); c != "" {
			text = append(text, "- "+string(v.Desc.Name())+": "+strings.ReplaceAll(c, "\n", " "))
		}
	}
	d.schemas[string(e.Desc.FullName())] = object{"type": "string", "enum": names, "description": strings.Join(text, "\n")}
}

// wellKnown lists the messages that have a special JSON encoding.
var wellKnown = map[string]object{
	"google.protobuf.Duration":  {"type": "string", "examples": []any{"60s", "0.250s"}},
	"google.protobuf.Timestamp": {"type": "string", "format": "date-time"},
	"google.protobuf.Value":     {},
}

// field is the schema of one value of a field, in protobuf's JSON form.
func field(f *protogen.Field) object {
	switch f.Desc.Kind() {
	case protoreflect.MessageKind:
		if known := wellKnown[string(f.Message.Desc.FullName())]; known != nil {
			out := object{}
			for k, v := range known {
				out[k] = v
			}
			return out
		}
		return reference(string(f.Message.Desc.FullName()))
	case protoreflect.EnumKind:
		return reference(string(f.Enum.Desc.FullName()))
	case protoreflect.BoolKind:
		return object{"type": "boolean"}
	case protoreflect.BytesKind:
		return object{"type": "string", "contentEncoding": "base64"}
	case protoreflect.Int32Kind, protoreflect.Uint32Kind:
		return object{"type": "integer"}
	case protoreflect.Int64Kind, protoreflect.Uint64Kind:
		return object{"type": []any{"string", "integer"}, "format": f.Desc.Kind().String()}
	case protoreflect.DoubleKind, protoreflect.FloatKind:
		return object{"type": "number"}
	default:
		return object{"type": "string"}
	}
}

func reference(schema string) object { return object{"$ref": "#/components/schemas/" + schema} }

// comment returns a leading comment as text.
func comment(c protogen.CommentSet) string {
	lines := strings.Split(string(c.Leading), "\n")
	for i := range lines {
		lines[i] = strings.TrimPrefix(lines[i], " ")
	}
	return strings.TrimSpace(strings.Join(lines, "\n"))
}
