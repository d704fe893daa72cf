package manifest

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"unicode"
)

// Terraform does not tell a provider which values are sensitive, so this file treats all as such.

// distinctLength is the length from which a match in a message is unlikely to be a coincidence.
const distinctLength = 4

var (
	// word also matches an escape such as \n, which would otherwise become part of the next word.
	word = regexp.MustCompile(`\\[nrt]|[\pL\pN]+`)
	// quoted matches a string as Python formats it, also if an ellipsis has cut it short.
	quoted = regexp.MustCompile(`\B(?:'(?:\\.|[^'\\])*(?:'|\.\.\.)|"(?:\\.|[^"\\])*(?:"|\.\.\.))`)
	// quotedStart matches the text of such a string up to its first escape or period.
	quotedStart = regexp.MustCompile(`^.([^\\.'"]*)`)
	yamlKey     = regexp.MustCompile(`[\w-]+:(\s|$)`)
)

// Redact returns a message of the cluster with the paths of the leaves in place of their values.
//
// A message about an invalid field may quote its value in part, so even single words of that value
// are replaced.
func Redact(message, errorPath string, leaves map[string]any) string {
	result, field := newRedaction(message, errorPath), fieldOf(errorPath, leaves)
	for _, path := range slices.Sorted(maps.Keys(leaves)) {
		if _, isBool := leaves[path].(bool); isBool || leaves[path] == nil {
			continue
		}
		value, label := fmt.Sprint(leaves[path]), "(value of "+path+")"
		isInvalid := field != "" && isWithin(path, field)
		if isInvalid || len(value) >= distinctLength {
			result.hideValue(value, label)
		}
		if isInvalid {
			result.hideParts(value, label)
		}
	}
	return result.String()
}

// RedactText is like Redact, for the text of a manifest that the cluster could not parse.
func RedactText(message, errorPath, text string) string {
	result := newRedaction(message, errorPath)
	result.hideParts(yamlKey.ReplaceAllString(text, " "), "(value)")
	return result.String()
}

// redaction is a message with the label that replaces each of its bytes, if any.
type redaction struct {
	prefix, text string
	labels       []string
}

func newRedaction(message, errorPath string) redaction {
	text := strings.TrimPrefix(message, errorPath+": ")
	return redaction{prefix: message[:len(message)-len(text)], text: text, labels: make([]string, len(text))}
}

// hideValue hides each occurrence of the value that is not part of a longer word.
func (r redaction) hideValue(value, label string) {
	isLetter := func(index int) bool {
		return index >= 0 && index < len(r.text) && word.MatchString(r.text[index:index+1])
	}
	for start := range len(r.text) {
		end := start + len(value)
		if strings.HasPrefix(r.text[start:], value) && !isLetter(start-1) && !isLetter(end) {
			r.hide(start, end, label)
		}
	}
}

// hideParts hides the quoted parts and the words of the value, also if an ellipsis has cut them short.
func (r redaction) hideParts(value, label string) {
	for _, span := range quoted.FindAllStringIndex(r.text, -1) {
		if strings.Contains(value, quotedStart.FindStringSubmatch(r.text[span[0]:])[1]) {
			r.hide(span[0], span[1], label)
		}
	}
	words := word.FindAllString(strings.ToLower(value), -1)
	for _, span := range word.FindAllStringIndex(r.text, -1) {
		found, isCut := strings.ToLower(r.text[span[0]:span[1]]), strings.HasPrefix(r.text[span[1]:], "...")
		isDistinct := isCut || len(found) >= distinctLength || strings.ContainsFunc(found, unicode.IsDigit)
		matches := func(each string) bool { return each == found || isCut && strings.HasPrefix(each, found) }
		if isDistinct && slices.ContainsFunc(words, matches) {
			r.hide(span[0], span[1], label)
		}
	}
}

func (r redaction) hide(start, end int, label string) {
	for index := start; index < end; index++ {
		r.labels[index] = label
	}
}

func (r redaction) String() string {
	result := []byte(r.prefix)
	for index, label := range r.labels {
		if label == "" {
			result = append(result, r.text[index])
		} else if index == 0 || r.labels[index-1] != label {
			result = append(result, label...)
		}
	}
	return string(result)
}
