namespace ActorQuorum.PropertyTests.Lineages;

/// <summary>The failure of one of the model's three properties.</summary>
internal sealed class ViolationException(string property, string detail) : Exception($"{property}: {detail}")
{
    public static ViolationException SplitBrain(string detail) => new("Only one cluster acknowledges writes", detail);

    public static ViolationException TokenFell(string detail) => new("Tokens never fall", detail);

    public static ViolationException NoService(string detail) => new("Each procedure ends in service", detail);
}
