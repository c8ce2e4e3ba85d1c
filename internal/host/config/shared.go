package config

import (
	"errors"
	"fmt"
	"path"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/failoverd/failoverd/internal/host/textfile"
)

// Shared returns the keys that are alike on all watchers, and that enrollment does not write by itself. keys has the YAML of each value
// that is set, by a key such as "hooks" or "mysql.ca". The secrets and other files that they name are read into files, and the YAML names
// them in the directory dir. The installation's own CA is named ownCA instead.
func (c Config) Shared(dir, ownCA string) (keys, files map[string]string, err error) {
	w := sharedWriter{dir: dir, paths: c.paths(), known: map[string]string{c.TLS.CA: ownCA}, files: map[string]string{}}
	keys = map[string]string{}
	for key, field := range map[string]any{"mysql.ca": &c.MySQL.CA, "mysql.verify": &c.MySQL.Verify, "mysql.clone": &c.MySQL.Clone,
		"mysql.replicationTLS": &c.MySQL.ReplicationTLS, "signing.trust": &c.Signing.Trust, "stores": &c.Stores, "panel": &c.Panel,
		"notify": &c.Notify, "hooks": &c.Hooks} {
		if v := reflect.ValueOf(field).Elem(); !isUnset(v) {
			keys[key] = w.value(key, v)
		}
	}
	return keys, w.files, w.err
}

// sharedWriter writes parts of a Config as YAML. It goes by the types, so that no new key is forgotten.
type sharedWriter struct {
	dir string
	// paths points to the values that name files. known has the new name of those that are not copied.
	paths []*string
	known map[string]string
	files map[string]string
	err   error
}

// value returns v in flow style, and a list at the top with a line for each item. place, such as "notify.0.url", names its file.
func (w *sharedWriter) value(place string, v reflect.Value) string {
	switch value := v.Addr().Interface().(type) {
	case *Secret:
		content, err := value.readAgain()
		return "{file: " + w.file(place, content+"\n", err) + "}"
	case *time.Duration:
		return value.String()
	case *string:
		if !slices.Contains(w.paths, value) {
			break
		}
		if name, known := w.known[*value]; known {
			return strconv.Quote(name)
		}
		content, err := textfile.Read(*value)
		return w.file(place, string(content), err)
	}
	var parts []string
	switch v.Kind() {
	case reflect.String:
		return strconv.Quote(v.String())
	case reflect.Slice:
		for i := range v.Len() {
			parts = append(parts, w.value(place+"."+strconv.Itoa(i), v.Index(i)))
		}
		if !strings.Contains(place, ".") {
			return "\n  - " + strings.Join(parts, "\n  - ")
		}
		return "[" + strings.Join(parts, ", ") + "]"
	case reflect.Struct:
		for field, member := range v.Fields() {
			if key := field.Tag.Get("yaml"); key != "" && !isUnset(member) {
				parts = append(parts, key+": "+w.value(place+"."+key, member))
			}
		}
		return "{" + strings.Join(parts, ", ") + "}"
	}
	return fmt.Sprint(v.Interface())
}

// file keeps a file's content, or the error of reading it, and returns its new path as YAML.
func (w *sharedWriter) file(place, content string, err error) string {
	if w.files[place] = content; err != nil {
		w.err = errors.Join(w.err, fmt.Errorf("%s: %w", place, err))
	}
	return strconv.Quote(path.Join(w.dir, place))
}

func isUnset(v reflect.Value) bool { return v.IsZero() || v.Kind() == reflect.Slice && v.Len() == 0 }
