package command

// Category is a set of ACL command categories.
type Category uint32

// The categories. Specs name the exported ones; the others are derived from the flags.
const (
	CategoryKeyspace Category = 1 << iota
	CategorySet
	CategorySortedSet
	CategoryList
	CategoryHash
	CategoryString
	CategoryBitmap
	CategoryHyperLogLog
	CategoryGeo
	CategoryAdmin
	CategoryDangerous
	CategoryConnection
	CategoryTransaction
	CategoryBlocking
	CategoryPubSub
	CategoryScripting
	CategoryStream
	CategoryJSON
	CategorySearch
	CategoryBloom
	CategoryWrite // also follows from the flag Write

	categoryRead
	categoryFast
	categorySlow
)

// categoryNames lists the categories in the order that Redis uses.
var categoryNames = []struct {
	category Category
	name     string
}{
	{CategoryKeyspace, "@keyspace"}, {categoryRead, "@read"}, {CategoryWrite, "@write"},
	{CategorySet, "@set"}, {CategorySortedSet, "@sortedset"}, {CategoryList, "@list"}, {CategoryHash, "@hash"},
	{CategoryString, "@string"}, {CategoryBitmap, "@bitmap"}, {CategoryHyperLogLog, "@hyperloglog"}, {CategoryGeo, "@geo"},
	{CategoryStream, "@stream"}, {CategoryPubSub, "@pubsub"},
	{CategoryAdmin, "@admin"}, {categoryFast, "@fast"}, {categorySlow, "@slow"},
	{CategoryBlocking, "@blocking"}, {CategoryDangerous, "@dangerous"}, {CategoryConnection, "@connection"},
	{CategoryTransaction, "@transaction"}, {CategoryScripting, "@scripting"},
	{CategoryJSON, "@json"}, {CategorySearch, "@search"}, {CategoryBloom, "@bloom"},
}

// groupCategories maps every command group to the default category of its commands.
var groupCategories = map[string]Category{
	"generic":      CategoryKeyspace,
	"string":       CategoryString,
	"hash":         CategoryHash,
	"list":         CategoryList,
	"set":          CategorySet,
	"sorted-set":   CategorySortedSet,
	"bitmap":       CategoryBitmap,
	"hyperloglog":  CategoryHyperLogLog,
	"geo":          CategoryGeo,
	"stream":       CategoryStream,
	"connection":   CategoryConnection,
	"transactions": CategoryTransaction,
	"pubsub":       CategoryPubSub,
	"scripting":    CategoryScripting,
	"json":         CategoryJSON,
	"search":       CategorySearch,
	"bf":           CategoryBloom,
	"server":       0, // derived from the flags
	"cluster":      0,
}

// Categories returns the command's categories as COMMAND INFO names them.
func (s *Spec) Categories() []string {
	c := s.Category
	if c == 0 && len(s.Subcommands) == 0 {
		c = groupCategories[s.Group]
	}
	for _, f := range []struct {
		flag     Flags
		category Category
	}{
		{Write, CategoryWrite}, {ReadOnly, categoryRead}, {Admin, CategoryAdmin | CategoryDangerous}, {Fast, categoryFast},
	} {
		if s.Flags&f.flag != 0 {
			c |= f.category
		}
	}
	if s.Group == "scripting" {
		c &^= categoryRead // granting @read must not allow scripts
	}
	if s.Flags&Fast == 0 {
		c |= categorySlow
	}
	var out []string
	for _, n := range categoryNames {
		if c&n.category != 0 {
			out = append(out, n.name)
		}
	}
	return out
}

// IsCategory reports whether name is a known category, such as "@read".
func IsCategory(name string) bool {
	for _, n := range categoryNames {
		if n.name == name {
			return true
		}
	}
	return false
}
