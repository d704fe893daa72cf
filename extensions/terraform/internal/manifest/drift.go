package manifest

import (
	"maps"
	"slices"
)

// Overlay returns the written manifest with the stored values at the changed paths.
//
// All other values keep their spelling. The cluster returns `60s` as `1m`, and copying that into the
// state would be a difference in every plan. A list is taken as a whole.
func Overlay(written, stored map[string]any, changed []string) map[string]any {
	return overlay(written, stored, changed, "")
}

func overlay(written, stored map[string]any, changed []string, parent string) map[string]any {
	result := maps.Clone(written)
	for _, key := range slices.Concat(slices.Collect(maps.Keys(written)), slices.Collect(maps.Keys(stored))) {
		path := childPath(parent, key)
		if !slices.ContainsFunc(changed, func(other string) bool { return isWithin(other, path) }) {
			continue
		}
		writtenObject, isWrittenObject := written[key].(map[string]any)
		storedObject, isStoredObject := stored[key].(map[string]any)
		if isWrittenObject && isStoredObject && !slices.Contains(changed, path) {
			result[key] = overlay(writtenObject, storedObject, changed, path)
		} else {
			copyKey(result, stored, key)
		}
	}
	return result
}

// WithKeys returns a copy of the manifest in which these keys are as in the source, or are absent
// if they are absent there.
func WithKeys(manifest, source map[string]any, keys []string) map[string]any {
	result := maps.Clone(manifest)
	for _, key := range keys {
		copyKey(result, source, key)
	}
	return result
}

func copyKey(target, source map[string]any, key string) {
	if value, ok := source[key]; ok {
		target[key] = value
	} else {
		delete(target, key)
	}
}
