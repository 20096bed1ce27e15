//go:build race

package stack

const ordinarySeeds = 2
