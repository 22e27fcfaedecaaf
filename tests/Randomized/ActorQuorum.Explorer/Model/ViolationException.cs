namespace ActorQuorum.Explorer.Model;

/// <summary>The core has broken a guarantee.</summary>
internal sealed class ViolationException(string guarantee, string detail) : Exception($"{guarantee}: {detail}")
{
    public string Guarantee => guarantee;

    public string Detail => detail;
}
