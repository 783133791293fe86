package units

import (
	"fmt"
	"strings"
)

// List joins items for a message, and abbreviates a long list: "a, b, c, d, e and 3 more".
func List[T any](items []T, separator string) string {
	const maxShown = 5
	var parts []string
	for i, item := range items {
		if i == maxShown && len(items) > maxShown+1 {
			return fmt.Sprintf("%s and %d more", strings.Join(parts, separator), len(items)-maxShown)
		}
		parts = append(parts, fmt.Sprint(item))
	}
	return strings.Join(parts, separator)
}
