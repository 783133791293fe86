// Package searchapi translates between the messages of the Indexes service and the indexes. A request becomes the arguments of the
// equivalent FT command, so both protocols share their parsers and limits. An answer becomes JSON text.
package searchapi
