namespace ActorQuorum.TestKit.Processes;

public sealed partial record DiskLatency
{
    [Obsolete("Use Min.", DiagnosticId = Obsoletion.Id)]
    public TimeSpan Least { get => Min; init => Min = value; }

    [Obsolete("Use Max.", DiagnosticId = Obsoletion.Id)]
    public TimeSpan Most { get => Max; init => Max = value; }
}
