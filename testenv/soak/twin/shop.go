package twin

import (
	"fmt"
	"slices"
	"strings"

	"github.com/failoverd/failoverd/testenv/ledger"
)

// Buyer is the client whose writes are orders. Those of other clients insert a row into the ledger, and nothing else that the twin has.
const Buyer = "buyer"

// ArchiveRows is the size of the table archive, which batch jobs and migrations work on.
const ArchiveRows = 8000

// Zones counts the time zones that LoadZones makes.
const Zones = 2000

// Shop makes the application's tables and programs. Customers 1 to 100 buy, and the others only have old orders.
var Shop = []string{
	ledger.CreateTable,
	`CREATE TABLE shop.customers (id INT PRIMARY KEY, email VARCHAR(60) NOT NULL UNIQUE, plan VARCHAR(10) NOT NULL,
		bought INT NOT NULL DEFAULT 0)`,
	`CREATE TABLE shop.orders (id VARCHAR(40) PRIMARY KEY, customer INT NOT NULL,
		CONSTRAINT of_customer FOREIGN KEY (customer) REFERENCES shop.customers (id) ON DELETE CASCADE)`,
	`CREATE TABLE shop.order_lines (order_id VARCHAR(40), n INT, cents INT NOT NULL CHECK (cents > 0), PRIMARY KEY (order_id, n),
		CONSTRAINT of_order FOREIGN KEY (order_id) REFERENCES shop.orders (id) ON DELETE CASCADE)`,
	"CREATE TABLE shop.invoices (id INT PRIMARY KEY, cents INT NOT NULL)",
	"CREATE TABLE shop.archive (id INT PRIMARY KEY, pass INT NOT NULL, k INT NOT NULL, note CHAR(64) NOT NULL, KEY (k))",
	"INSERT INTO shop.archive " + numbers(1, ArchiveRows) + "SELECT i, 0, i, SHA2(i, 256) FROM n",
	Invoices, Customers, OldOrders, OldOrderLines,
	`CREATE PROCEDURE shop.place_order (write_id VARCHAR(40)) BEGIN
		DECLARE buyer INT DEFAULT CRC32(write_id) % 100 + 1;
		DECLARE EXIT HANDLER FOR SQLEXCEPTION BEGIN ROLLBACK; RESIGNAL; END;
		START TRANSACTION;
		INSERT INTO shop.ledger (id, web, epoch) VALUES (write_id, '` + Buyer + `', 0);
		UPDATE shop.customers SET bought = bought + 1 WHERE id = buyer;
		INSERT INTO shop.orders VALUES (write_id, buyer);
		INSERT INTO shop.order_lines VALUES (write_id, 1, buyer), (write_id, 2, 499);
		COMMIT;
	END`,
	"CREATE TRIGGER shop.tidy_email BEFORE INSERT ON shop.customers FOR EACH ROW SET NEW.email = LOWER(NEW.email)",
}

// These statements insert the rows that never change, where they are missing.
var (
	Invoices      = "INSERT IGNORE INTO shop.invoices " + numbers(1, 100) + "SELECT i, i * 100 FROM n"
	Customers     = "INSERT IGNORE INTO shop.customers " + numbers(1, 200) + "SELECT i, CONCAT('c', i, '@example.com'), 'paid', 0 FROM n"
	OldOrders     = "INSERT IGNORE INTO shop.orders " + numbers(101, 200) + "SELECT CONCAT('old-', i), i FROM n"
	OldOrderLines = "INSERT IGNORE INTO shop.order_lines " + numbers(101, 200) + "SELECT CONCAT('old-', i), 1, i FROM n"
)

// LoadZones fills MySQL's time zone tables. They are many, for a server remembers each zone that it was asked for.
var LoadZones = []string{
	"INSERT IGNORE INTO mysql.time_zone " + numbers(1, Zones) + "SELECT i, 'N' FROM n",
	"INSERT IGNORE INTO mysql.time_zone_name " + numbers(1, Zones) + "SELECT CONCAT('Shop/', i), i FROM n",
	"INSERT IGNORE INTO mysql.time_zone_transition_type " + numbers(1, Zones) + "SELECT i, 0, i % 12 * 3600, 0, 'SHOP' FROM n",
}

func numbers(from, to int) string {
	return fmt.Sprintf("WITH RECURSIVE n (i) AS (SELECT %d UNION ALL SELECT i + 1 FROM n WHERE i < %d) ", from, to)
}

// Statement is the SQL of one of the application's writes.
func Statement(w ledger.Write) string { return statements(ledger.Writes{w})[0] }

// statements returns the SQL of many writes. It inserts plain rows by the thousand.
func statements(writes ledger.Writes) (all []string) {
	var rows []string
	for _, w := range writes {
		if w.Client == Buyer {
			all = append(all, fmt.Sprintf("CALL shop.place_order('%s')", w.ID))
		} else {
			rows = append(rows, fmt.Sprintf("('%s', '%s', %d)", w.ID, w.Client, w.Epoch))
		}
	}
	for some := range slices.Chunk(rows, 1000) {
		all = append(all, "INSERT INTO shop.ledger (id, web, epoch) VALUES "+strings.Join(some, ", "))
	}
	return all
}

func takeBack(id string) []string {
	return []string{
		fmt.Sprintf("UPDATE shop.customers c JOIN shop.orders o ON o.customer = c.id SET bought = bought - 1 WHERE o.id = '%s'", id),
		fmt.Sprintf("DELETE FROM shop.orders WHERE id = '%s'", id),
		fmt.Sprintf("DELETE FROM shop.ledger WHERE id = '%s'", id),
	}
}
