using System.Text.Json.Serialization;
using ActorQuorum.Chaos.Faults;
using Akka.Cluster;

namespace ActorQuorum.Chaos.Histories;

/// <summary>One line of a journal.</summary>
[JsonDerivedType(typeof(View), "view")]
[JsonDerivedType(typeof(Work), "work")]
[JsonDerivedType(typeof(Pause), "pause")]
[JsonDerivedType(typeof(Exit), "exit")]
[JsonDerivedType(typeof(Recovery), "recovery")]
[JsonDerivedType(typeof(Stall), "stall")]
internal abstract record Entry
{
    /// <summary>When the line was written, in seconds of the machine's monotonic clock.</summary>
    public double Time { get; init; }

    /// <summary>The process that the line is about. A restarted member is a new process.</summary>
    public string Process { get; init; } = "";
}

/// <summary>A member's view of the cluster. Its own status is null until it has joined.</summary>
internal sealed record View(string Self, MemberStatus? Status, Dictionary<string, MemberStatus> Members, int Unreachable) : Entry
{
    [JsonIgnore]
    public bool IsUp => Status == MemberStatus.Up;
}

/// <summary>A message that one instance of a job handled from <c>Start</c> until <c>Time</c>. The token is 0 if the job has none.</summary>
internal sealed record Work(string Job, string Instance, long Token, double Start) : Entry;

/// <summary>The process was stopped just after <c>Start</c>, and resumed just after <c>Time</c>.</summary>
internal sealed record Pause(double Start) : Entry;

/// <summary>The process ended by itself.</summary>
internal sealed record Exit(int Code) : Entry;

/// <summary>The cluster is whole again after a fault that lasted from <c>Start</c> until <c>Healed</c>.</summary>
internal sealed record Recovery(FaultKind Kind, string Description, double Start, double Healed, bool HasLostQuorumAfterDecision) : Entry;

/// <summary>The driver gave up waiting for a condition.</summary>
internal sealed record Stall(string Reason) : Entry;
