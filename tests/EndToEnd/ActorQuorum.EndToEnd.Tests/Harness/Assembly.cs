// Runs at most three test classes in parallel. Each class starts several processes, and more load would make elections time out.
[assembly: CollectionBehavior(MaxParallelThreads = 3)]
