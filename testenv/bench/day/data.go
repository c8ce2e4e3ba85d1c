package day

import "fmt"

// The rows that the shop begins with.
const (
	itemCount     = 10_000
	categoryCount = 200
	customerCount = 20_000
	orderCount    = 100_000
	reviewCount   = 50_000
)

// shopSQL makes the shop's tables, with about 40 MB of rows.
var shopSQL = []string{
	`CREATE TABLE shop.items (id INT PRIMARY KEY, category INT NOT NULL, name VARCHAR(40) NOT NULL, price INT NOT NULL, sold INT NOT NULL,
		body TEXT NOT NULL, KEY (category, price))`,
	`CREATE TABLE shop.orders (id INT AUTO_INCREMENT PRIMARY KEY, customer INT NOT NULL, item INT NOT NULL, score INT NOT NULL,
		address VARCHAR(200) NOT NULL, KEY (customer), KEY (score))`,
	"CREATE TABLE shop.reviews (id INT PRIMARY KEY, item INT NOT NULL, stars INT NOT NULL, body TEXT NOT NULL, KEY (item))",
	"CREATE TABLE shop.counters (id INT PRIMARY KEY, n BIGINT NOT NULL)",
	"CREATE TABLE shop.tasks (id INT AUTO_INCREMENT PRIMARY KEY, body TEXT NOT NULL)",
	"CREATE TABLE shop.imported (id INT AUTO_INCREMENT PRIMARY KEY, code CHAR(32) NOT NULL, body TEXT NOT NULL, KEY (code))",
	fill("counters", 1, "n, 0"),
	fill("items", itemCount, fmt.Sprintf("n, n %% %d, CONCAT('item ', n), CRC32(n) %% 10000, 0, REPEAT(SHA2(n, 256), 8)", categoryCount)),
	fill("orders", orderCount, fmt.Sprintf("n, CRC32(n) %% %d, 1 + n %% %d, n %% 1000, SHA2(n, 512)", customerCount, itemCount)),
	fill("reviews", reviewCount, fmt.Sprintf("n, 1 + CRC32(n) %% %d, 1 + n %% 5, REPEAT(SHA2(n, 256), 3)", itemCount)),
	"ANALYZE TABLE shop.items, shop.orders, shop.reviews",
}

// fill inserts rows whose columns are expressions of n, which counts from 1.
func fill(table string, rows int, columns string) string {
	return fmt.Sprintf("INSERT /*+ SET_VAR(cte_max_recursion_depth = 1M) */ INTO shop.%s WITH RECURSIVE s (n) AS "+
		"(SELECT 1 UNION ALL SELECT n + 1 FROM s WHERE n < %d) SELECT %s FROM s", table, rows, columns)
}
