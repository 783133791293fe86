package main

import (
	"archive/tar"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"time"
)

// file is an entry in the image archive, in a layer or in the chart.
type file struct {
	name    string // a trailing slash marks a directory
	mode    int64
	owner   int
	content []byte
}

// fromDisk returns a file with the contents of path.
func fromDisk(name string, mode int64, path string) (file, error) {
	content, err := os.ReadFile(path)
	return file{name: name, mode: mode, content: content}, err
}

// writeTar writes a reproducible tar archive.
func writeTar(w io.Writer, modTime time.Time, files []file) error {
	t := tar.NewWriter(w)
	for _, f := range files {
		header := &tar.Header{
			Name: f.name, Mode: f.mode, Uid: f.owner, Gid: f.owner, ModTime: modTime, Size: int64(len(f.content)), Typeflag: tar.TypeReg,
			Format: tar.FormatPAX,
		}
		if f.name[len(f.name)-1] == '/' {
			header.Typeflag = tar.TypeDir
		}
		if err := t.WriteHeader(header); err != nil {
			return err
		}
		if _, err := t.Write(f.content); err != nil {
			return err
		}
	}
	return t.Close()
}

// readFiles returns the files under root, in lexical order.
func readFiles(root string) (files []file, err error) {
	err = fs.WalkDir(os.DirFS(root), ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		f, err := fromDisk(name, 0o644, filepath.Join(root, name))
		files = append(files, f)
		return err
	})
	return files, err
}

// writeFiles writes files under root.
func writeFiles(root string, files []file) error {
	for _, f := range files {
		path := filepath.Join(root, f.name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			return err
		}
		if err := os.WriteFile(path, f.content, os.FileMode(f.mode)); err != nil {
			return err
		}
	}
	return nil
}
