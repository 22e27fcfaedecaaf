namespace ActorQuorum.PropertyTests;

/// <summary>Marks a static method of this project that takes a seed, and throws if a check fails.</summary>
/// <remarks>Name the method with a sentence that states the property, because a failure prints that name.</remarks>
/// <param name="name">The kind's name on the command line.</param>
/// <param name="seeds">The number of its seeds in the standard set.</param>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class PropertyTestAttribute(string name, int seeds) : Attribute
{
    public string Name => name;

    public int Seeds => seeds;
}
