// Prints, as JSON, what reflection shows about the API types of the Kubernetes release that it is built with.
// It has no go.mod, because ../type-facts.ts builds it with the dependencies of the release to record.
// tools/generate/facts.ts describes the output.
package main

import (
	"encoding/json"
	"log"
	"os"
	"reflect"
	"slices"
	"strconv"
	"strings"

	extensions "k8s.io/apiextensions-apiserver/pkg/apiserver"
	metainternal "k8s.io/apimachinery/pkg/apis/meta/internalversion/scheme"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	aggregator "k8s.io/kube-aggregator/pkg/apiserver/scheme"
	"k8s.io/kube-openapi/pkg/validation/spec"
	"k8s.io/kubernetes/pkg/api/legacyscheme"
	_ "k8s.io/kubernetes/pkg/controlplane" // Registers every built-in group in legacyscheme.
	"k8s.io/kubernetes/pkg/generated/openapi"
)

// A field of a struct's JSON form. The fields of inlined structs count as the outer struct's.
type field struct {
	Name string `json:"name"`
	// The type as Go prints it, without a leading pointer.
	GoType    string `json:"goType"`
	Pointer   bool   `json:"pointer"`
	OmitEmpty bool   `json:"omitEmpty"`
	OmitZero  bool   `json:"omitZero"`
	// Field numbers from the outer message down. Empty if protobuf does not have the field.
	ProtoPath []int `json:"protoPath"`
	// The Go names of the inlined structs that contain the field.
	Inlined []string `json:"inlined"`
}

// Structs by the name of their OpenAPI definition.
type structs map[string][]field

func main() {
	found := structs{}
	for _, scheme := range []*runtime.Scheme{legacyscheme.Scheme, extensions.Scheme, aggregator.Scheme, metainternal.Scheme} {
		for kind, goType := range scheme.AllKnownTypes() {
			if kind.Version != runtime.APIVersionInternal {
				found.visit(goType)
			}
		}
	}
	found.visit(reflect.TypeFor[metav1.WatchEvent]())
	facts := map[string]any{"structs": found, "definitions": definitions()}
	if err := json.NewEncoder(os.Stdout).Encode(facts); err != nil {
		log.Fatal(err)
	}
}

// Adds every struct that can be reached from goType.
func (found structs) visit(goType reflect.Type) {
	switch goType.Kind() {
	case reflect.Pointer, reflect.Slice, reflect.Map:
		found.visit(goType.Elem())
	case reflect.Struct:
		name := definitionName(goType)
		if _, isKnown := found[name]; !isKnown {
			found[name] = nil // Types may be recursive.
			found[name] = found.fieldsOf(goType, []int{}, []string{}, true)
		}
	}
}

func (found structs) fieldsOf(goType reflect.Type, outerPath []int, inlined []string, inProtobuf bool) []field {
	fields := []field{}
	for i := range goType.NumField() {
		declared := goType.Field(i)
		jsonTag := strings.Split(declared.Tag.Get("json"), ",")
		name, options := jsonTag[0], jsonTag[1:]
		if name == "-" || !declared.IsExported() {
			continue
		}
		path := []int{}
		if number := protoNumber(declared); inProtobuf && number > 0 {
			path = append(slices.Clone(outerPath), number)
		}
		target := declared.Type
		if target.Kind() == reflect.Pointer {
			target = target.Elem()
		}
		found.visit(target)
		if name == "" && declared.Anonymous && target.Kind() == reflect.Struct {
			within := append(slices.Clone(inlined), declared.Name)
			fields = append(fields, found.fieldsOf(target, path, within, len(path) > 0)...)
			continue
		}
		if name == "" {
			name = declared.Name
		}
		fields = append(fields, field{
			Name:      name,
			GoType:    target.String(),
			Pointer:   target != declared.Type,
			OmitEmpty: slices.Contains(options, "omitempty"),
			OmitZero:  slices.Contains(options, "omitzero"),
			ProtoPath: path,
			Inlined:   inlined,
		})
	}
	return fields
}

// Reads a tag such as `protobuf:"bytes,2,opt,name=spec"`. It returns 0 for a field without a number.
func protoNumber(declared reflect.StructField) int {
	parts := strings.Split(declared.Tag.Get("protobuf"), ",")
	if len(parts) < 2 {
		return 0
	}
	number, err := strconv.Atoi(parts[1])
	if err != nil {
		log.Fatalf("the protobuf tag of %s has no field number: %v", declared.Name, err)
	}
	return number
}

// A type states its own name, such as io.k8s.api.core.v1.Pod, and keeps it when it moves to another module.
func definitionName(goType reflect.Type) string {
	named, hasName := reflect.New(goType).Interface().(interface{ OpenAPIModelName() string })
	// A type that OpenAPI does not define may inherit the method from an embedded struct.
	if hasName && strings.HasSuffix(named.OpenAPIModelName(), "."+goType.Name()) {
		return named.OpenAPIModelName()
	}
	return goType.PkgPath() + "." + goType.Name()
}

// The definitions that are compiled into the release. Unlike the server's OpenAPI v2 document, they have the defaults
// that server-side apply uses, and the types that no enabled resource refers to.
func definitions() map[string]spec.Schema {
	reference := func(name string) spec.Ref { return spec.MustCreateRef("#/definitions/" + name) }
	schemas := map[string]spec.Schema{}
	for name, definition := range openapi.GetOpenAPIDefinitions(reference) {
		schemas[name] = definition.Schema
	}
	return schemas
}
