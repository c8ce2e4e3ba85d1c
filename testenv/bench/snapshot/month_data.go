package snapshot

import (
	"context"
	"fmt"

	"github.com/failoverd/failoverd/testenv/bench/harness"
)

const (
	// A gigabyte on disk has so many orders, and twice as many events. A customer has ordersPerCustomer of them, scattered.
	ordersPerGB, ordersPerCustomer = 750_000, 20
	// One row in changedPerDay is updated each day.
	changedPerDay = 100
	shopBlock     = 50_000
)

// orderID is SQL for the UUID of order n. They ascend, so that the load is fast.
const orderID = "UNHEX(CONCAT(LPAD(HEX(n * 97), 8, '0'), LEFT(MD5(n), 24)))"

// numbers is SQL for a table of count numbers n, from first on in steps.
func numbers(first, step, count int) string {
	return fmt.Sprintf("(SELECT %d + %d * i AS n FROM shop.numbers WHERE i < %d) numbers", first, step, count)
}

// fillShop makes the data of a common site, and leaves the buffer pool an eighth of its size.
func (p *product) fillShop(ctx context.Context, gb float64) (orders int, err error) {
	const text = "CONCAT(SHA2(n, 256), REPEAT(CONCAT(' item ', n % 977), 24))"
	orders = int(gb * ordersPerGB)
	harness.Sayf("making %d orders", orders)
	statements := []string{"CREATE DATABASE IF NOT EXISTS shop", "CREATE TABLE shop.numbers (i INT PRIMARY KEY)",
		fmt.Sprintf("INSERT INTO shop.numbers SELECT i - 1 FROM JSON_TABLE(CONCAT('[', REPEAT('0,', %d), '0]'), '$[*]' "+
			"COLUMNS (i FOR ORDINALITY)) j", max(shopBlock, orders/ordersPerCustomer)),
		"CREATE TABLE shop.customers (id INT PRIMARY KEY) SELECT i AS id FROM shop.numbers",
		"CREATE TABLE shop.orders (id BINARY(16) PRIMARY KEY, customer INT, k INT, code CHAR(32), body VARCHAR(500), " +
			"FOREIGN KEY (customer) REFERENCES customers (id) ON DELETE CASCADE)",
		"CREATE TABLE shop.events (id BIGINT PRIMARY KEY, customer INT, k INT, code CHAR(32), body VARCHAR(500))"}
	for _, table := range []struct {
		name, id string
		rows     int
	}{{"orders", orderID, orders}, {"events", "n", 2 * orders}} {
		for at := 0; at < table.rows; at += shopBlock {
			statements = append(statements, fmt.Sprintf("INSERT INTO shop.%s SELECT %s, n %% %d, CRC32(n) >> 1, MD5(-n), %s FROM %s", table.name,
				table.id, orders/ordersPerCustomer, text, numbers(at, 1, min(shopBlock, table.rows-at))))
		}
		statements = append(statements, "ALTER TABLE shop."+table.name+" ADD KEY (k), ADD KEY (code)", "ANALYZE TABLE shop."+table.name)
	}
	return orders, p.exec(ctx, append(statements, "FLUSH BINARY LOGS", fmt.Sprintf("SET GLOBAL innodb_buffer_pool_size = %.0f", gb*1e9/8))...)
}

// changeShop makes the scattered updates before the nth snapshot.
func (p *product) changeShop(ctx context.Context, orders, nth int) error {
	step := changedPerDay * p.options.perDay
	return p.exec(ctx, "UPDATE "+numbers(nth%step, step, orders/step)+" STRAIGHT_JOIN shop.orders ON id = "+orderID+" SET k = k DIV 2",
		"UPDATE "+numbers(nth%step, step, 2*orders/step)+" STRAIGHT_JOIN shop.events ON id = n SET k = k DIV 2")
}
