using System.Runtime.CompilerServices;
using ActorQuorum;
using ActorQuorum.Locks;
using ActorQuorum.Stores;
using Microsoft.Extensions.DependencyInjection;

// Type forwarders for public types that have moved to other assemblies. Applications compiled against an earlier release still look for
// them in this assembly.
#pragma warning disable RS0016 // Their members are listed in ActorQuorum.Abstractions and ActorQuorum.Hosting.
[assembly: TypeForwardedTo(typeof(Bytes))]
[assembly: TypeForwardedTo(typeof(CommandResult))]
[assembly: TypeForwardedTo(typeof(CompactedException))]
[assembly: TypeForwardedTo(typeof(Consistency))]
[assembly: TypeForwardedTo(typeof(ErasedId))]
[assembly: TypeForwardedTo(typeof(IQuorumNode))]
[assembly: TypeForwardedTo(typeof(JournalClusterStatus))]
[assembly: TypeForwardedTo(typeof(LeaderTerm))]
[assembly: TypeForwardedTo(typeof(LeaseStatus))]
[assembly: TypeForwardedTo(typeof(MemberInfo))]
[assembly: TypeForwardedTo(typeof(NodeStatus))]
[assembly: TypeForwardedTo(typeof(QuorumError))]
[assembly: TypeForwardedTo(typeof(QuorumException))]
[assembly: TypeForwardedTo(typeof(QuorumHealthChecksBuilderExtensions))]
[assembly: TypeForwardedTo(typeof(QuorumLeases))]
[assembly: TypeForwardedTo(typeof(QuorumLock))]
[assembly: TypeForwardedTo(typeof(QuorumLockOptions))]
[assembly: TypeForwardedTo(typeof(QuorumLocks))]
[assembly: TypeForwardedTo(typeof(QuorumStore))]
[assembly: TypeForwardedTo(typeof(SliceRange))]
[assembly: TypeForwardedTo(typeof(StoreChange))]
[assembly: TypeForwardedTo(typeof(StoreChanges))]
[assembly: TypeForwardedTo(typeof(StoreEntry))]
[assembly: TypeForwardedTo(typeof(StoreOutcome))]
[assembly: TypeForwardedTo(typeof(StorePage))]
[assembly: TypeForwardedTo(typeof(StoreRange))]
[assembly: TypeForwardedTo(typeof(StoreTransaction))]
[assembly: TypeForwardedTo(typeof(UnknownOffsetException))]
