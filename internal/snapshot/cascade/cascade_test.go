package cascade

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/snapshot"
)

func TestForeignKeyCascadeIsFollowedAcrossLevelsAndDatabases(t *testing.T) {
	table := func(database, name, parent, actions string) snapshot.Table {
		return snapshot.Table{Database: database, Name: name, Create: "(CONSTRAINT `k` FOREIGN KEY (`up`) REFERENCES " + parent + actions + ")"}
	}
	tables := []snapshot.Table{
		table("a", "orders", "`orders` (`id`)", " ON DELETE CASCADE"),
		table("a", "item", "`orders` (`id`)", " ON DELETE CASCADE"),
		table("b", "note", "`a`.`item` (`id`)", " ON DELETE SET NULL"),
		table("b", "of_cleared", "`note` (`up`)", " ON UPDATE CASCADE"),
		table("b", "of_unchanged", "`note` (`id`)", " ON DELETE CASCADE ON UPDATE CASCADE"),
		table("a", "restricts", "`orders` (`id`)", " ON DELETE RESTRICT"),
		table("a", "follows", "`orders` (`id`)", " ON UPDATE SET NULL"),
	}
	g, orders := GraphOf(tables), tables[0].ID()
	assert.Equal(t, []Change{{tables[1].ID(), true}, {tables[2].ID(), false}, {tables[3].ID(), false}}, g.Follow(Change{orders, true}))
	assert.Equal(t, []Change{{tables[6].ID(), false}}, g.Follow(Change{orders, false}))
}
