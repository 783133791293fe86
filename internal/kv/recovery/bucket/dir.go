package bucket

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"
)

// tempDir is the directory for files that are being written. Its contents are not objects.
const tempDir = ".unfinished"

// dirBucket is a Bucket in a file system, which may be shared by many machines. Each object is written to a temporary
// file, synced and renamed, so writes are atomic even across a power failure.
type dirBucket struct {
	root string
}

func openDir(host, root string, o Options) (Bucket, error) {
	switch {
	case host != "" && host != "localhost":
		return nil, fmt.Errorf("use file:///%s%s, with three slashes, for a directory", host, root)
	case root == "":
		return nil, errors.New("use file:///DIRECTORY: backups need a dedicated directory")
	case o.Endpoint != "" || o.Region != "" || o.KMSKey != "":
		return nil, errors.New("a directory takes no endpoint, region or KMS key: remove them, or use s3://BUCKET")
	}
	return &dirBucket{root: filepath.FromSlash(root)}, nil
}

func (b *dirBucket) String() string { return "file://" + filepath.ToSlash(b.root) }

func (b *dirBucket) Put(ctx context.Context, name string, body io.Reader) error {
	return b.wrapError(name, b.write(ctx, name, body, os.Rename))
}

func (b *dirBucket) Create(ctx context.Context, name string, body []byte) error {
	err := b.write(ctx, name, bytes.NewReader(body), renameNoReplace)
	if errors.Is(err, fs.ErrExist) {
		if existing, readErr := os.ReadFile(b.path(name)); readErr == nil && bytes.Equal(existing, body) {
			return nil
		}
	}
	return b.wrapError(name, err)
}

// write writes body to a temporary file, and moves it into place with rename.
func (b *dirBucket) write(ctx context.Context, name string, body io.Reader, rename func(from, to string) error) error {
	if err := checkName(name); err != nil {
		return err
	}
	// A missing root means that the volume is not mounted. Creating it would put the data on the wrong file system.
	if _, err := os.Stat(b.root); err != nil {
		return err
	}
	tmpDir := filepath.Join(b.root, tempDir)
	if err := mkdirAllSynced(tmpDir); err != nil {
		return err
	}
	removeStaleTempFiles(tmpDir)
	from := filepath.Join(tmpDir, rand.Text())
	if err := writeSynced(from, &readerWithContext{ctx, body}); err != nil {
		_ = os.Remove(from)
		return err
	}
	if err := moveTo(b.path(name), from, rename); err != nil {
		_ = os.Remove(from)
		return err
	}
	return nil
}

func writeSynced(name string, body io.Reader) error {
	file, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o660)
	if err != nil {
		return err
	}
	_, err = io.Copy(file, body)
	if err == nil {
		err = file.Sync()
	}
	return errors.Join(err, file.Close())
}

// moveTo moves a file into place. It retries because a concurrent Delete may remove the target directory.
func moveTo(to, from string, rename func(from, to string) error) error {
	var err error
	for range 5 {
		if err = mkdirAllSynced(filepath.Dir(to)); err != nil {
			return err
		}
		if err = rename(from, to); !errors.Is(err, fs.ErrNotExist) {
			break
		}
	}
	if err != nil {
		return err
	}
	return syncDir(filepath.Dir(to))
}

// renameNoReplace is like os.Rename, but fails if the target exists.
func renameNoReplace(from, to string) error {
	err := os.Link(from, to)
	if err == nil {
		return os.Remove(from)
	}
	if errors.Is(err, fs.ErrExist) || errors.Is(err, fs.ErrNotExist) {
		return err
	}
	// Some file systems lack hard links. This fallback is racy: two concurrent writers may both succeed.
	if _, err := os.Lstat(to); err == nil {
		return fs.ErrExist
	}
	return os.Rename(from, to)
}

// removeStaleTempFiles deletes the temporary files left by processes that crashed during a write.
func removeStaleTempFiles(tmpDir string) {
	entries, err := os.ReadDir(tmpDir)
	if err != nil {
		return
	}
	for _, e := range entries {
		if info, err := e.Info(); err == nil && time.Since(info.ModTime()) > 24*time.Hour {
			_ = os.Remove(filepath.Join(tmpDir, e.Name()))
		}
	}
}

// mkdirAllSynced durably creates a directory and its parents.
func mkdirAllSynced(name string) error {
	if _, err := os.Stat(name); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := mkdirAllSynced(filepath.Dir(name)); err != nil {
		return err
	}
	if err := os.Mkdir(name, 0o770); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	return syncDir(filepath.Dir(name))
}

func syncDir(name string) error {
	dir, err := os.Open(name)
	if err != nil {
		return err
	}
	err = dir.Sync()
	if errors.Is(err, syscall.EINVAL) || errors.Is(err, syscall.ENOTSUP) {
		err = nil // network file systems that persist directory changes immediately
	}
	return errors.Join(err, dir.Close())
}

func (b *dirBucket) Get(_ context.Context, name string) (io.ReadCloser, error) {
	if err := checkName(name); err != nil {
		return nil, err
	}
	file, err := os.Open(b.path(name))
	if err != nil {
		return nil, b.wrapError(name, err)
	}
	return file, nil
}

func (b *dirBucket) Delete(_ context.Context, name string) error {
	if err := checkName(name); err != nil {
		return err
	}
	p := b.path(name)
	if err := b.wrapError(name, os.Remove(p)); err != nil && !errors.Is(err, ErrNotFound) {
		return err
	}
	for p = filepath.Dir(p); p != b.root; p = filepath.Dir(p) {
		if os.Remove(p) != nil {
			break // not empty
		}
	}
	return nil
}

func (b *dirBucket) List(ctx context.Context, prefix string, each func(Object) error) error {
	dir := prefix[:strings.LastIndexByte(prefix, '/')+1]
	return b.list(ctx, dir, prefix, each)
}

// list visits the objects under dir, which is empty or ends with a slash.
func (b *dirBucket) list(ctx context.Context, dir, prefix string, each func(Object) error) error {
	names, err := b.names(dir)
	if err != nil {
		return err
	}
	for _, name := range names {
		name = dir + name
		if !strings.HasPrefix(name, prefix) {
			continue
		}
		if strings.HasSuffix(name, "/") {
			err = b.list(ctx, name, prefix, each)
		} else {
			err = b.visit(name, each)
		}
		if err = errors.Join(err, ctx.Err()); err != nil {
			return err
		}
	}
	return nil
}

func (b *dirBucket) visit(name string, each func(Object) error) error {
	info, err := os.Stat(b.path(name))
	if errors.Is(err, fs.ErrNotExist) {
		return nil // deleted concurrently
	}
	if err != nil {
		return b.wrapError(name, err)
	}
	return each(Object{Name: name, Size: info.Size(), Modified: info.ModTime()})
}

// names returns the entries of dir, with a trailing slash on subdirectories so that they sort like full object names.
func (b *dirBucket) names(dir string) ([]string, error) {
	entries, err := os.ReadDir(b.path(dir))
	if err = b.wrapError(dir, err); errors.Is(err, ErrNotFound) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	names := make([]string, 0, len(entries))
	for _, e := range entries {
		switch {
		case dir == "" && e.Name() == tempDir:
		case e.IsDir():
			names = append(names, e.Name()+"/")
		default:
			names = append(names, e.Name())
		}
	}
	slices.Sort(names)
	return names, nil
}

func (b *dirBucket) ListDirs(_ context.Context, prefix string) ([]string, error) {
	names, err := b.names(prefix)
	if err != nil {
		return nil, err
	}
	var dirNames []string
	for _, name := range names {
		if dirName, is := strings.CutSuffix(name, "/"); is {
			dirNames = append(dirNames, dirName)
		}
	}
	return dirNames, nil
}

func (b *dirBucket) path(name string) string { return filepath.Join(b.root, filepath.FromSlash(name)) }

// wrapError maps a file system error to one of the package's errors.
func (b *dirBucket) wrapError(name string, err error) error {
	if err == nil {
		return nil
	}
	kind := error(nil)
	switch {
	case errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT):
		kind = ErrFull
	case errors.Is(err, fs.ErrPermission) || errors.Is(err, syscall.EROFS):
		kind = ErrAccessDenied
	case errors.Is(err, fs.ErrExist):
		return fmt.Errorf("%s: %w: %s", b, ErrExists, name)
	case errors.Is(err, fs.ErrNotExist):
		if _, rootErr := os.Stat(b.root); rootErr != nil {
			return missingDirError{b.root}
		}
		return fmt.Errorf("%s: %w: %s", b, ErrNotFound, name)
	default:
		return err
	}
	return fmt.Errorf("%s: %w: %w", b, kind, err)
}

// missingDirError is the ErrNoBucket of a directory.
type missingDirError struct{ root string }

func (e missingDirError) Error() string {
	return fmt.Sprintf("the backup directory %s does not exist", e.root)
}

func (missingDirError) Unwrap() error { return ErrNoBucket }

// readerWithContext fails reads once its context is canceled.
type readerWithContext struct {
	ctx context.Context
	r   io.Reader
}

func (r *readerWithContext) Read(p []byte) (int, error) {
	if err := r.ctx.Err(); err != nil {
		return 0, err
	}
	return r.r.Read(p)
}
