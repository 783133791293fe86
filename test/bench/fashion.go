//go:build linux

package main

import (
	"compress/gzip"
	"encoding/binary"
	"fmt"
	"io"
	"math"
	"os"
	"slices"
	"strconv"
)

// The files of Fashion-MNIST, a set of images of clothes by Zalando Research:
// https://github.com/zalandoresearch/fashion-mnist (MIT license).
const (
	trainingImagesFile = "train-images-idx3-ubyte.gz"
	testImagesFile     = "t10k-images-idx3-ubyte.gz"
)

const imagePixels = 28 * 28

// image has a byte for each pixel.
type image []byte

// readImages returns the first n images of a compressed IDX file.
func readImages(name string, n int) ([]image, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, fmt.Errorf("%w: install Debian's dataset-fashion-mnist, or pass its directory with -fashion-mnist", err)
	}
	defer f.Close()
	images, err := decodeImages(f, n)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return images, nil
}

func decodeImages(compressed io.Reader, n int) ([]image, error) {
	in, err := gzip.NewReader(compressed)
	if err != nil {
		return nil, err
	}
	var header struct{ Magic, Count, Rows, Columns uint32 }
	if err := binary.Read(in, binary.BigEndian, &header); err != nil {
		return nil, err
	}
	if header.Rows*header.Columns != imagePixels || int(header.Count) < n {
		return nil, fmt.Errorf("found %d images of %d pixels: want %d of %d", header.Count, header.Rows*header.Columns, n, imagePixels)
	}
	pixels := make(image, n*imagePixels)
	if _, err := io.ReadFull(in, pixels); err != nil {
		return nil, err
	}
	return slices.Collect(slices.Chunk(pixels, imagePixels)), nil
}

// floats returns the image as a FLOAT32 vector.
func (m image) floats() string {
	b := make([]byte, 0, 4*len(m))
	for _, pixel := range m {
		b = binary.LittleEndian.AppendUint32(b, math.Float32bits(float32(pixel)))
	}
	return string(b)
}

// String returns the image in the syntax of pgvector.
func (m image) String() string {
	var b []byte
	for _, pixel := range m {
		b = strconv.AppendUint(append(b, ','), uint64(pixel), 10)
	}
	return "[" + string(b[1:]) + "]"
}
