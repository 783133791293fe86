package main

import (
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/ringkv/ringkv/internal/kvctl/dumpfile"
	"github.com/ringkv/ringkv/internal/ops/target"
)

// restoreFile returns the RunE of restore FILE.
func restoreFile(s *session, selection keySelection, partial, allowEviction bool) func(*cobra.Command, target.Target, []string) error {
	return func(cmd *cobra.Command, _ target.Target, args []string) error {
		file, cleanUp, err := openRereadable(args[0], cmd.InOrStdin())
		if err != nil {
			return err
		}
		defer cleanUp()
		r := s.newDumpRestorer(cmd)
		r.selection, r.partial, r.allowEviction = selection, partial, allowEviction
		if err := r.run(cmd, file); err != nil {
			return err
		}
		_, err = fmt.Fprintf(cmd.OutOrStdout(), "%s restored, %d skipped as expired\n", r.written(), r.expired)
		return err
	}
}

// openRereadable opens a file that can be read twice. Standard input and pipes are copied to a temporary file.
func openRereadable(path string, in io.Reader) (_ *os.File, cleanUp func(), _ error) {
	if path != "-" {
		file, err := os.Open(path)
		if err != nil {
			return nil, nil, err
		}
		info, err := file.Stat()
		if err == nil && info.Mode().IsRegular() {
			return file, func() { _ = file.Close() }, nil
		}
		defer file.Close()
		if err == nil && info.IsDir() {
			return nil, nil, fmt.Errorf("%s is a directory, not a dump file: to restore a backup, run kvctl local --restore %[1]s", path)
		}
		in = file
	}
	file, cleanUp, err := temporaryFile()
	if err != nil {
		return nil, nil, err
	}
	if _, err := io.Copy(file, in); err != nil {
		cleanUp()
		return nil, nil, fmt.Errorf("copy the input to a temporary file for validation: %w", err)
	}
	return file, cleanUp, nil
}

func temporaryFile() (_ *os.File, cleanUp func(), _ error) {
	file, err := os.CreateTemp("", "ringkv-restore-")
	return file, func() { _, _ = file.Close(), os.Remove(file.Name()) }, err
}

func (s *session) newDumpRestorer(cmd *cobra.Command) *dumpRestorer {
	r := &dumpRestorer{session: s, api: s.api(0), database: -1, inLoader: map[dumpfile.Name]bool{}}
	if s.hasDatabase(cmd) {
		r.database = s.databaseOf(cmd)
	}
	return r
}

func (r *dumpRestorer) written() string { return keysAndLibraries(r.keys.Load(), r.libraries.Load()) }

// run checks the whole file and then writes it.
func (r *dumpRestorer) run(cmd *cobra.Command, file io.ReadSeeker) error {
	ctx := cmd.Context()
	var warnings strings.Builder
	done := showProgress(cmd.ErrOrStderr(), func() string { return "checking the dump" })
	needsLoader, err := r.check(ctx, file, &warnings)
	if done(); err == nil {
		err = r.watchEvictions(ctx)
	}
	if r.evictions != nil {
		defer r.evictions.Close()
	}
	if err == nil && needsLoader {
		err = r.openLoader(ctx)
	}
	if err != nil {
		return fmt.Errorf("%w (nothing was written)", err)
	}
	fmt.Fprint(cmd.ErrOrStderr(), warnings.String())
	done = showProgress(cmd.ErrOrStderr(), func() string { return r.written() + " restored" })
	err = r.write(ctx, file)
	if r.loader != nil {
		if closeErr := r.closeLoader(); err == nil {
			err = closeErr
		}
	}
	switch done(); {
	case err == nil:
		return r.checkEvictions(cmd)
	case ctx.Err() != nil:
		return fmt.Errorf("interrupted: %s restored so far; run the command again to restore the rest", r.written())
	}
	return fmt.Errorf("%w (%s restored so far)", err, r.written())
}

func (s *keySelection) register(flags *pflag.FlagSet) {
	flags.StringArrayVar(&s.keys, "key", nil, "load only this key of a dump FILE; may be repeated")
	flags.StringArrayVar(&s.prefixes, "prefix", nil, "load only the keys of a dump FILE with this prefix; may be repeated")
}
