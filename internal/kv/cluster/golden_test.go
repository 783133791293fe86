package cluster

import (
	"bytes"
	"encoding/json"
	"reflect"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/storage/vfs/golden"
)

// wireTypes has one field for each type that nodes and the coordinator store or exchange.
type wireTypes struct {
	Map            Map
	NodeStatus     NodeStatus
	Leadership     Leadership
	KeyStatus      KeyStatus
	CreateReplica  CreateReplica
	ChangeConfig   ChangeConfig
	TransferLeader TransferLeader
	RemoveReplica  RemoveReplica
	SoleVoter      SoleVoter
	ChangeLayout   ChangeLayout
	HintAddresses  HintAddresses
	Declaration    Declaration
	ResetTime      ResetTime
	ChangeUsers    ChangeUsers
	UsersStatus    UsersStatus
	BackupsStatus  BackupsStatus
	StartBackup    StartBackup
	NamedBackup    NamedBackup
	RestoreWish    RestoreRequest
	FoundBackup    FoundBackup
	StandbyRequest StandbyRequest
	StandbyResult  StandbyResult
}

// fill sets every field of v to a nonzero value, so that none is omitted from the JSON.
func fill(v reflect.Value) {
	switch v.Kind() {
	case reflect.Struct:
		for i := range v.NumField() {
			fill(v.Field(i))
		}
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fill(v.Elem())
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		fill(v.Index(0))
	case reflect.Array:
		fill(v.Index(0))
	case reflect.Map:
		key, value := reflect.New(v.Type().Key()).Elem(), reflect.New(v.Type().Elem()).Elem()
		fill(key)
		fill(value)
		v.Set(reflect.MakeMap(v.Type()))
		v.SetMapIndex(key, value)
	case reflect.String:
		v.SetString("text")
	case reflect.Bool:
		v.SetBool(true)
	case reflect.Float64:
		v.SetFloat(0.5)
	case reflect.Int, reflect.Int64:
		v.SetInt(-7)
	case reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64:
		v.SetUint(7)
	default:
		panic("no value for a " + v.Type().String())
	}
}

func filled(t *testing.T) []byte {
	var s wireTypes
	fill(reflect.ValueOf(&s).Elem())
	b, err := json.MarshalIndent(s, "", "  ")
	require.NoError(t, err)
	return append(b, '\n')
}

// TestNoFieldIsRenamedOrRemoved checks that fields are never renamed, removed or retyped, because maps are stored on
// volumes and different versions communicate during an upgrade.
func TestNoFieldIsRenamedOrRemoved(t *testing.T) {
	golden.Read(t, "json", filled, func(t *testing.T, content []byte) {
		d := json.NewDecoder(bytes.NewReader(content))
		d.DisallowUnknownFields()
		var got wireTypes
		require.NoError(t, d.Decode(&got))
		b, err := json.Marshal(got)
		require.NoError(t, err)
		var before, now any
		require.NoError(t, json.Unmarshal(content, &before))
		require.NoError(t, json.Unmarshal(b, &now))
		requireSubset(t, before, now)
	})
}

// requireSubset fails unless present has every field of old with the same value.
func requireSubset(t *testing.T, old, present any) {
	switch old := old.(type) {
	case map[string]any:
		for name, v := range old {
			require.Contains(t, present, name)
			requireSubset(t, v, present.(map[string]any)[name])
		}
	case []any:
		require.Len(t, present, len(old))
		for i, v := range old {
			requireSubset(t, v, present.([]any)[i])
		}
	default:
		require.Equal(t, old, present)
	}
}
