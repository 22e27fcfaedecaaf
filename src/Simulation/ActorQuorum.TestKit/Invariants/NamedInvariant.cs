namespace ActorQuorum.TestKit.Invariants;

/// <summary>The base class of the invariants whose class name is the guarantee that a violation reports.</summary>
internal abstract class NamedInvariant
{
    protected void Require(bool condition, FormattableString failureMessage)
    {
        if (!condition) throw new GuaranteeViolationException(GetType().Name, FormattableString.Invariant(failureMessage));
    }
}
