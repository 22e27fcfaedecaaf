namespace ActorQuorum.Proofs.Loads;

/// <summary>The write pattern of one <see cref="LoadGenerator"/> in a resource-pressure test.</summary>
internal enum LoadKind
{
    /// <summary>Puts new keys, and deletes none.</summary>
    Fill,

    /// <summary>Puts the same <see cref="LoadShape.KeyCount"/> keys again and again.</summary>
    Overwrite,

    /// <summary>Puts one key again and again.</summary>
    HotKey,

    /// <summary>Puts keys in ascending order, and deletes the oldest beyond <see cref="LoadShape.KeyCount"/>.</summary>
    Queue,

    /// <summary>Puts new keys, and deletes them all after every <see cref="LoadShape.KeyCount"/> keys.</summary>
    Churn,

    /// <summary>Puts new keys with one lease.</summary>
    LargeLease,

    /// <summary>Takes a short lease for each put, and lets it expire.</summary>
    SmallLeases,

    /// <summary>Sends transactions with one put and as many empty nested transactions as fit.</summary>
    NestedTransactions,

    /// <summary>Appends events to a journal, and deletes old ones.</summary>
    Journal,
}

/// <summary>How a writer deletes its keys.</summary>
internal enum DeleteStyle
{
    /// <summary>One request for each key.</summary>
    Single,

    /// <summary>One request for each sixteenth of the keys.</summary>
    Batches,

    /// <summary>One request for all keys.</summary>
    Prefix,

    /// <summary>One transaction for all keys.</summary>
    Transaction,
}

/// <summary>
/// An optional adverse condition in a resource-pressure test, in addition to the write load. Each <see cref="LoadShape"/> enables only a
/// few.
/// </summary>
internal enum AdverseCondition
{
    /// <summary>Watchers start at old revisions. With real processes, clients also scan all keys.</summary>
    PastWatchers,

    /// <summary><c>storage.maintenance-rate</c> is far below the rate of the writes.</summary>
    SlowMerges,

    /// <summary>The disk is slow for background maintenance, but not for the Raft log.</summary>
    SlowUpkeepDisk,

    /// <summary>One member is behind a slow link.</summary>
    SlowLink,

    /// <summary>Another application temporarily fills the disks.</summary>
    SharedDisk,

    /// <summary>One member at a time crashes and starts again.</summary>
    Crashes,

    /// <summary>A block of an SSTable is corrupt on one member.</summary>
    IndexDamage,
}
