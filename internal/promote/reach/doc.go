// Package reach executes the steps of a plan. Step reaches one goal, and asks first whether it holds, so that another leader may repeat it.
//
// It must not make plans or write the journal: promote plans, and watcher commits each step's result. All its effects, and all its waiting,
// go through World and Server, so that the simulator runs the same code.
package reach
