import pytest

from tests.operators import images


@pytest.fixture(scope="session")
def archives():
    return images.build()
