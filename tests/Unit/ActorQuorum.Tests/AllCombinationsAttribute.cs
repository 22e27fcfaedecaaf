using System.Reflection;
using Xunit.Sdk;

namespace ActorQuorum.Tests;

/// <summary>Runs a theory with every combination of its parameters, which are booleans or have a <see cref="ValuesAttribute"/>.</summary>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class AllCombinationsAttribute : DataAttribute
{
    public override IEnumerable<object[]> GetData(MethodInfo testMethod)
    {
        IEnumerable<object[]> rows = [[]];
        foreach (var parameter in testMethod.GetParameters())
        {
            var values = parameter.GetCustomAttribute<ValuesAttribute>()?.Values ?? [false, true];
            rows = rows.SelectMany(row => values.Select(value => row.Append(value).ToArray()));
        }

        return rows;
    }
}

[AttributeUsage(AttributeTargets.Parameter)]
internal sealed class ValuesAttribute(params object[] values) : Attribute
{
    public object[] Values => values;
}
