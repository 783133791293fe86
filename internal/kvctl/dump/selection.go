package dump

import (
	"errors"
	"fmt"
	"strings"

	"github.com/ringkv/ringkv/internal/kvctl/dumpfile"
)

// Selection selects the keys of a dump by name or prefix. The zero value selects everything, including libraries and indexes.
type Selection struct {
	Keys, Prefixes           []string
	foundKeys, foundPrefixes map[string]bool
}

func (s *Selection) matches(name dumpfile.Name) bool {
	if isAll := len(s.Keys)+len(s.Prefixes) == 0; isAll || name.IsLibrary || name.IsIndex {
		return isAll
	}
	if s.foundKeys == nil {
		s.foundKeys, s.foundPrefixes = map[string]bool{}, map[string]bool{}
		for _, key := range s.Keys {
			s.foundKeys[key] = false
		}
	}
	_, matches := s.foundKeys[name.Key]
	if matches {
		s.foundKeys[name.Key] = true
	}
	for _, prefix := range s.Prefixes {
		if strings.HasPrefix(name.Key, prefix) {
			s.foundPrefixes[prefix], matches = true, true
		}
	}
	return matches
}

// checkFound returns an error for each name and prefix that has matched no key.
func (s *Selection) checkFound() (err error) {
	for _, key := range s.Keys {
		if !s.foundKeys[key] {
			err = errors.Join(err, fmt.Errorf("--key %q: the file has no such key", key))
		}
	}
	for _, prefix := range s.Prefixes {
		if !s.foundPrefixes[prefix] {
			err = errors.Join(err, fmt.Errorf("--prefix %q: no key in the file starts with it", prefix))
		}
	}
	return err
}
