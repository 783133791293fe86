package objects

import (
	"bytes"
	"compress/gzip"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
)

// The format of the ConfigMap that stores the coordinator's record. A ConfigMap holds at most 1 MiB, so the record of a
// very large cluster is compressed:
//
//	format   key                        used
//	1        record.json                if the record fits
//	2        record.json.gz, in Base64  otherwise
//	3        either                     if partitions have merged; see coordinator.Record.Generation
//	4        either                     with several replica sets, or partitions that only those need
//
// A version rejects later formats by their number.
const (
	recordFormat = "format"
	formatOne    = "1"
	recordKey    = "record.json"
	formatTwo    = "2"
	packedKey    = "record.json.gz"
	formatThree  = "3"
	formatFour   = "4"

	// maxUncompressedSize leaves some of a ConfigMap's 1,048,576 bytes for other writers.
	maxUncompressedSize = 1_000_000
	// maxRecordSize bounds the size of a record after decompression.
	maxRecordSize = 64 << 20
)

// RecordData encodes a record as ConfigMap data.
func RecordData(r *coordinator.Record) (map[string]string, error) {
	plain, err := json.Marshal(r)
	if err != nil {
		return nil, fmt.Errorf("encode the record: %w", err)
	}
	formats := [][2]string{{formatOne, formatTwo}, {formatThree, formatThree}, {formatFour, formatFour}}[r.Generation()]
	plainFormat, packedFormat := formats[0], formats[1]
	if len(plain) <= maxUncompressedSize {
		return map[string]string{recordFormat: plainFormat, recordKey: string(plain)}, nil
	}
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	_, err = w.Write(plain)
	if err := errors.Join(err, w.Close()); err != nil {
		return nil, fmt.Errorf("compress the record: %w", err)
	}
	return map[string]string{recordFormat: packedFormat, packedKey: base64.StdEncoding.EncodeToString(packed.Bytes())}, nil
}

// ReadRecord decodes the record in a ConfigMap.
func ReadRecord(cm *corev1.ConfigMap) (*coordinator.Record, error) {
	plain := []byte(cm.Data[recordKey])
	switch format := cm.Data[recordFormat]; {
	case format == formatOne, (format == formatThree || format == formatFour) && len(plain) > 0:
	case format == formatTwo, format == formatThree, format == formatFour:
		var err error
		if plain, err = unpack(cm.Data[packedKey]); err != nil {
			return nil, fmt.Errorf("ConfigMap %s is damaged: %w", cm.Name, err)
		}
	default:
		return nil, fmt.Errorf("ConfigMap %s has format %q; this version supports formats %s to %s", cm.Name, format, formatOne, formatFour)
	}
	r := &coordinator.Record{}
	if err := json.Unmarshal(plain, r); err != nil {
		return nil, fmt.Errorf("ConfigMap %s is damaged: %w", cm.Name, err)
	}
	r.Version = cm.ResourceVersion
	return r, nil
}

func unpack(packed string) ([]byte, error) {
	r, err := gzip.NewReader(base64.NewDecoder(base64.StdEncoding, strings.NewReader(packed)))
	if err != nil {
		return nil, err
	}
	plain, err := io.ReadAll(io.LimitReader(r, maxRecordSize+1))
	if err == nil && len(plain) > maxRecordSize {
		err = fmt.Errorf("the record is longer than %d bytes", maxRecordSize)
	}
	return plain, err
}
