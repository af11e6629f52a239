"""Plots the results. The nodes do not contain this file."""
