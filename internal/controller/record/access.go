package record

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/ringkv/ringkv/api/v1alpha1"
)

// annotationAccess on the ConfigMap holds the access settings that the cluster had last, as JSON. Unlike the status, it lasts as long as
// the volumes, and backup tools restore it.
const annotationAccess = "ringkv.dev/access"

// Access returns the access settings in the record as last loaded or saved. It returns the zero value if they are missing or unreadable.
func (s *Store) Access() v1alpha1.AccessDefault {
	s.mu.Lock()
	defer s.mu.Unlock()
	var access v1alpha1.AccessDefault
	if err := json.Unmarshal([]byte(s.access), &access); err != nil {
		return v1alpha1.AccessDefault{}
	}
	return access
}

// SaveAccess writes the access settings to the record. If there is no record yet, it will be created with them.
func (s *Store) SaveAccess(ctx context.Context, access v1alpha1.AccessDefault) error {
	encoded, err := json.Marshal(access)
	if err != nil {
		return fmt.Errorf("encode the access settings: %w", err)
	}
	r, err := s.Load(ctx)
	if err != nil {
		return err
	}
	s.mu.Lock()
	changed := s.access != string(encoded)
	s.access = string(encoded)
	s.mu.Unlock()
	if !changed || r.Version == "" {
		return nil
	}
	return s.Save(ctx, r) // if it fails, the next Load reads the annotation again
}
