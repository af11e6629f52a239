limit: 1
