namespace ActorQuorum.TestKit.Faults;

public sealed partial class Nemesis
{
    [Obsolete("Use GetWeight.", DiagnosticId = Obsoletion.Id)]
    public int WeightOf(FaultKind fault) => GetWeight(fault);
}
