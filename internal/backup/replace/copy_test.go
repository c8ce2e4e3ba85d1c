package replace

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/snapshot"
)

func TestDatabaseCopySkipsRoutinesThatMayReferToOriginalDatabase(t *testing.T) {
	c := databaseCopy{from: "shop", to: "old", members: map[string]bool{"shop": true, "owner": true},
		columns: map[string]bool{"owner": true, "name": true}}
	why := func(kind, create string) string {
		o := snapshot.Object{Kind: kind, Create: create}
		o.Create = c.requalify(o)
		return c.whyUnsafe(o, nil)
	}
	for _, body := range []string{"SELECT shop.owner FROM shop", "SELECT shop.owner FROM shop.shop", "SELECT shop.owner FROM t AS shop",
		"SELECT TRIM('x' FROM shop.owner) FROM shop"} {
		assert.Contains(t, why("procedure", "CREATE PROCEDURE p() "+body), "shop.owner", body)
	}
	for _, body := range []string{"SELECT shop.name FROM shop", "SELECT shop.shop.owner FROM shop", "UPDATE shop.owner SET id = 1",
		"SELECT 1 FROM shop JOIN shop.owner", "INSERT INTO shop.owner SELECT * FROM shop", "SELECT 1 FROM shop.owner, shop"} {
		assert.Empty(t, why("procedure", "CREATE PROCEDURE p() "+body), body)
	}
	assert.Empty(t, why("view", "CREATE VIEW v AS select `shop`.`shop`.`owner` from (`shop`.`owner` join `shop`.`shop`)"))
}
