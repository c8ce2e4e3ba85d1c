package publish

import (
	"net/url"
	"strings"
)

// ProductsPrefix is the key prefix of the per-product config objects.
const ProductsPrefix = "products/"

// ProductKey returns the object key of a product's own config: the global one, reduced to this product.
func ProductKey(product string) string { return ProductsPrefix + url.PathEscape(product) + ".json" }

// productOfKey returns the product name in an object key. It is the inverse of ProductKey.
func productOfKey(key string) (string, bool) {
	name, ok := strings.CutSuffix(strings.TrimPrefix(key, ProductsPrefix), ".json")
	product, err := url.PathUnescape(name)
	return product, ok && err == nil
}

// Only returns a copy of h whose Document has only these products, or h if none are named. Bytes and Hash remain those that were signed.
func (h *Head) Only(products []string) *Head {
	if h == nil || len(products) == 0 {
		return h
	}
	d := *h.Document
	d.Products = map[string]Product{}
	for _, name := range products {
		if p, known := h.Document.Products[name]; known {
			d.Products[name] = p
		}
	}
	only := *h
	only.Document = &d
	return &only
}

// sealSubset returns a newly signed config with only these products of head. version is the one in which they last changed.
func (k PrivateKey) sealSubset(head *Head, version uint64, products []string) (*Head, error) {
	d := *head.Only(products).Document
	d.Version, d.Previous = version, ""
	return k.Seal(d)
}
