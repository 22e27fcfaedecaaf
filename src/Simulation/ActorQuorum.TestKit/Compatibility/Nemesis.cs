namespace ActorQuorum.TestKit.Faults;

// An obsolete member name of the fault injector, kept so that existing tests still compile.
public sealed partial class Nemesis
{
    [Obsolete("Use GetWeight.", DiagnosticId = Obsoletion.Id)]
    public int WeightOf(FaultKind fault) => GetWeight(fault);
}
