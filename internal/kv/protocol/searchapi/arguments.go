package searchapi

import "strconv"

// arguments is a part of an FT command.
type arguments [][]byte

func (a *arguments) add(words ...string) {
	for _, word := range words {
		*a = append(*a, []byte(word))
	}
}

func (a *arguments) addIf(isSet bool, words ...string) {
	if isSet {
		a.add(words...)
	}
}

// addList adds a keyword, the number of elements, and the elements.
func (a *arguments) addList(keyword string, elements ...string) {
	a.add(keyword, strconv.Itoa(len(elements)))
	a.add(elements...)
}

func decimal(n uint32) string { return strconv.FormatUint(uint64(n), 10) }
