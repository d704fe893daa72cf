package manifest

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
)

var (
	plainKey = regexp.MustCompile(`^[\pL\pN_-]+$`)
	lastStep = regexp.MustCompile(`^(\.[^.[]+|\['[^']*'])?$`)
)

// Leaves returns the strings, numbers, booleans and nulls of a manifest, by path.
func Leaves(manifest map[string]any) map[string]any {
	found := map[string]any{}
	Edit(manifest, func(path string, value any) (any, bool) {
		found[path] = value
		return value, true
	})
	return found
}

// Edit returns a copy of the manifest in which each leaf is the result of edit. A key for which edit
// returns false is left out.
func Edit(manifest map[string]any, edit func(path string, value any) (any, bool)) map[string]any {
	var visit func(path string, data any) (any, bool)
	visit = func(path string, data any) (any, bool) {
		switch data := data.(type) {
		case map[string]any:
			object := make(map[string]any, len(data))
			for key, entry := range data {
				if value, isKept := visit(childPath(path, key), entry); isKept {
					object[key] = value
				}
			}
			return object, true
		case []any:
			items := make([]any, len(data))
			for index, item := range data {
				items[index], _ = visit(fmt.Sprintf("%s[%d]", path, index), item)
			}
			return items, true
		}
		return edit(path, data)
	}
	result, _ := visit("", manifest)
	return result.(map[string]any)
}

// WithoutNulls returns a copy of the manifest without the null that an error's path names, or without
// those of the mapping that it names.
func WithoutNulls(manifest map[string]any, errorPath string) map[string]any {
	named := fieldOf(errorPath, Leaves(manifest))
	return Edit(manifest, func(path string, value any) (any, bool) {
		isNamed := named != "" && isWithin(path, named) && lastStep.MatchString(path[len(named):])
		return value, value != nil || !isNamed
	})
}

// fieldOf returns the path within the manifest that an error's path names, or an empty string. An
// error's path has a prefix that depends on the kind, such as `web.` or `imports.web.`.
func fieldOf(errorPath string, leaves map[string]any) string {
	paths := slices.Collect(maps.Keys(leaves))
	for rest := errorPath; rest != ""; {
		_, rest, _ = strings.Cut(rest, ".")
		if slices.ContainsFunc(paths, func(path string) bool { return isWithin(path, rest) }) {
			return rest
		}
	}
	return ""
}

// childPath formats a path as the cluster does: `resources.limits` or `labels['a.b']`.
func childPath(parent, key string) string {
	switch {
	case !plainKey.MatchString(key):
		return parent + "['" + key + "']"
	case parent == "":
		return key
	}
	return parent + "." + key
}

func isWithin(path, parent string) bool {
	rest, ok := strings.CutPrefix(path, parent)
	return ok && (rest == "" || rest[0] == '.' || rest[0] == '[')
}
