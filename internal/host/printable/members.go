package printable

import (
	"reflect"
	"strings"
)

// Rewrite replaces each string in a decoded JSON document, at any depth, by the result of change. member is the JSON name of the nearest
// enclosing struct field. document must be a pointer.
func Rewrite(document any, change func(member, text string) string) {
	rewrite(reflect.ValueOf(document), "", change)
}

// rewrite replaces each string in v, at any depth, by the result of change. member is the JSON name of the nearest enclosing struct field.
func rewrite(v reflect.Value, member string, change func(member, text string) string) {
	switch v.Kind() {
	case reflect.String:
		v.SetString(change(member, v.String()))
	case reflect.Pointer:
		rewrite(v.Elem(), member, change)
	case reflect.Slice:
		for i := 0; i < v.Len() && v.Type().Elem().Kind() != reflect.Uint8; i++ {
			rewrite(v.Index(i), member, change)
		}
	case reflect.Map:
		for key, value := range v.Seq2() {
			changed := reflect.New(value.Type()).Elem()
			changed.Set(value)
			rewrite(changed, member, change)
			v.SetMapIndex(key, changed)
		}
	case reflect.Struct:
		for i := range v.NumField() {
			if field := v.Type().Field(i); field.IsExported() {
				name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
				rewrite(v.Field(i), name, change)
			}
		}
	}
}
